import { UNSAFE_ROLE } from '../../common/names.ts';
import type { Decision } from './decision.ts';
import { describeFileErrors, hasFileErrors } from './failover/disk.ts';
import type { Inspection } from './inspection.ts';
import {
  responding,
  type ReachableMember,
  type MemberObservation,
  type MemberStatus,
} from './observation.ts';
import { isHeld } from './repair/unlogged.ts';

/** The maximum number of tables or grants that one status message lists by name. */
const SHOWN = 5;

/**
 * While the primary works, adds to the operator's decision the problems that only an administrator
 * can resolve. For example, if a member has data that is not replicated, the cluster is no longer
 * reported as healthy.
 */
export function withFindings(
  decision: Decision,
  members: readonly MemberObservation[],
  primary: ReachableMember,
): Decision {
  if (decision.situation !== 'healthy' && decision.situation !== 'degraded') return decision;
  const reachable = responding(members);
  const problems = [
    ...reachable.flatMap((member) => describeMark(member, primary)),
    ...reachable
      .filter(hasFileErrors)
      .map((member) => `${describeFileErrors(member)}: check its volume and the kernel log`),
    ...describeEngines(reachable),
    ...reachable.flatMap(describePersisted),
    ...reachable.flatMap(describeOutsideReplicas),
    ...reachable.flatMap(describeChannels),
    ...describeSource(primary, members),
  ];
  const advice = describeAdvice(inspectionOf(primary));
  if (problems.length === 0 && advice.length === 0) return decision;
  const isOnlyProblem = decision.situation === 'healthy' && problems.length > 0;
  return {
    ...decision,
    situation: problems.length > 0 ? 'degraded' : decision.situation,
    reason: [...(isOnlyProblem ? [] : [decision.reason]), ...problems, ...advice].join('; '),
  };
}

const inspectionOf = ({ inspection, status }: ReachableMember): Inspection | undefined =>
  inspection?.serverUuid === status.serverUuid ? inspection : undefined;

const list = (names: readonly string[]): string =>
  names.slice(0, SHOWN).join(', ') +
  (names.length > SHOWN ? ` and ${names.length - SHOWN} more` : '');

/**
 * Tells the administrator what to do when a member has data that is in no binary log. `holdfast
 * data keep` would make the member the primary. So that command is not suggested if the member also
 * has errant transactions (ones that the current primary never had).
 */
export const remedyFor = (
  member: string,
  { isMarkedErrant }: Pick<MemberStatus, 'isMarkedErrant'>,
): string =>
  isMarkedErrant
    ? 'Dump the tables that you need from it with mysqldump --set-gtid-purged=OFF, load them with ' +
      `npx holdfast import, then run npx holdfast data discard ${member}`
    : `Copy its data to all members with npx holdfast data keep ${member}, or replace it with ` +
      `npx holdfast data discard ${member}`;

function describeMark(
  { name, status }: ReachableMember,
  primary: ReachableMember,
): readonly string[] {
  const { state, cause, origin, generation } = status.mark;
  if (state === 'keep' && generation === primary.status.mark.generation) {
    return name === primary.name ? [`the data of ${name} is being copied to all members`] : [];
  }
  if (state === 'differs') return [`${name} serves no reads until it is re-seeded: ${cause}`];
  if (state === 'discard' && name !== primary.name) return [`${name} is marked for a re-seed`];
  if (!isHeld(status) && state !== 'discard') return [];
  const where = origin === status.serverUuid ? '' : 'it is a copy of a member on which ';
  return [
    `${name} may have data that is in no binary log, and is not re-seeded: ${where}${cause}. ` +
      remedyFor(name, status),
  ];
}

function describeEngines(members: readonly ReachableMember[]): readonly string[] {
  const tables = members.flatMap((member) =>
    (inspectionOf(member)?.foreignTables ?? []).map((table) => ({ ...table, member: member.name })),
  );
  if (tables.length === 0) return [];
  const described = [...Map.groupBy(tables, ({ name }) => name)].map(([name, copies]) => {
    const filled = copies.filter(({ hasRows }) => hasRows).map(({ member }) => member);
    const rows = filled.length === 0 ? 'empty' : `rows on ${filled.join(' and ')}`;
    return `${name} (${copies[0]?.engine ?? ''}, ${rows})`;
  });
  const best = (tables.find(({ hasRows }) => hasRows) ?? tables[0])?.member ?? '';
  return [
    `a re-seed copies only InnoDB tables, not ${list(described)}. Convert them with ` +
      `npx holdfast data keep ${best}, or name another member that has the right rows`,
  ];
}

function describePersisted(member: ReachableMember): readonly string[] {
  return (inspectionOf(member)?.persisted ?? []).map(
    (variable) =>
      `SET PERSIST overrides ${variable} on ${member.name}. As root on that member, run ` +
      `SET ROLE ${UNSAFE_ROLE}; RESET PERSIST ${variable}; RESTART`,
  );
}

function describeOutsideReplicas(member: ReachableMember): readonly string[] {
  return (inspectionOf(member)?.outsideReplicas ?? []).map(
    (account) =>
      `a replica of ${member.name} with the account ${account} is not a cluster member, ` +
      'but acknowledges ' +
      'commits, which a failover could then lose. On that replica, set ' +
      'rpl_semi_sync_replica_enabled = OFF and restart its replication',
  );
}

function describeChannels(member: ReachableMember): readonly string[] {
  return (inspectionOf(member)?.channels ?? []).map(
    (channel) =>
      `${member.name} has the replication channel ${channel}, which does not move with the primary, ` +
      'and writes errant transactions on a replica. As root on that member, run ' +
      `SET ROLE ${UNSAFE_ROLE}; STOP REPLICA FOR CHANNEL ${channel}; ` +
      `RESET REPLICA ALL FOR CHANNEL ${channel}`,
  );
}

/**
 * Reports a primary that replicates from a server outside the cluster. An administrator must stop
 * that replication, because the operator repairs the default replication channel only on replicas.
 */
function describeSource(
  { name, status: { receiver } }: ReachableMember,
  members: readonly MemberObservation[],
): readonly string[] {
  const isMember = members.some(
    ({ address }) => address.host === receiver.host && address.port === receiver.port,
  );
  if (receiver.state !== 'on' || isMember) return [];
  return [
    `the primary ${name} replicates from outside the cluster, which ends at the next failover. ` +
      "As root on that member, run STOP REPLICA IO_THREAD FOR CHANNEL ''",
  ];
}

/** Describes findings that put no data at risk. */
function describeAdvice(inspection: Inspection | undefined): readonly string[] {
  const { wildcardGrants = [] } = inspection ?? {};
  return wildcardGrants.length === 0
    ? []
    : [`grants on ${list(wildcardGrants)} have no effect: grant on exact schema names instead`];
}
