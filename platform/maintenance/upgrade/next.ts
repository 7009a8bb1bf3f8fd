import { compareSeries, seriesOf } from '../../../common/mysql/series.ts';
import type { MemberView } from '../../../operator/view.ts';
import { primaryIn, whyNotHealthy, whyNotReady, whyNotWarm } from '../health.ts';
import type { Observation, Release, Upgrade } from '../installation.ts';
import { wait, type Decision } from '../operation.ts';
import type { Outcome } from '../record.ts';
import type { SwitchoverCheckpoint } from '../switchover.ts';

export const RESUME = 'Run npx holdfast upgrade-mysql again to continue';

export interface UpgradeRequest {
  readonly kind: 'upgrade';
  readonly shard: number;
  readonly from: string;
  readonly to: Release;
  /**
   * Where the upgrade stops. `switchover` stops before an upgraded replica is promoted, while a
   * rollback is still possible.
   */
  readonly until: 'switchover' | 'end';
  /** Set if the built-in backups are failing, which the command has announced. */
  readonly skipsBackups?: boolean;
}

export interface Checkpoint extends SwitchoverCheckpoint {
  /** The MySQL versions on which this operation has taken a backup. */
  readonly backedUp: readonly string[];
  readonly failedBackups: number;
  /** The {@link milestones} lines that have already been reported. */
  readonly reported: readonly string[];
}

export interface Observed extends Pick<Checkpoint, 'backedUp'> {
  readonly status: Observation;
  readonly upgrade: Upgrade | undefined;
  readonly followUp: string;
}

export type UpgradeAction = { readonly reason: string } & (
  | { readonly kind: 'back up'; readonly version: string }
  /**
   * `move primary` switches over to another member that still runs the old MySQL version. The
   * former primary can then be upgraded as a replica.
   */
  | { readonly kind: 'upgrade' | 'move primary'; readonly member: string }
  | { readonly kind: 'begin' | 'switch over' | 'finish' }
);

export const runs = (member: MemberView | undefined, version: string): boolean =>
  typeof member?.version === 'string' && compareSeries(member.version, version) === 0;

/**
 * Derives the next step from the cluster's current state, so the upgrade can continue after a
 * failover.
 */
export function next(desired: UpgradeRequest, observed: Observed): Decision<UpgradeAction> {
  const { status, upgrade, backedUp, followUp } = observed;
  if (upgrade !== undefined) return nextMember(desired, status, upgrade);
  const unhealthy = whyNotHealthy(status.operator);
  if (unhealthy !== undefined) return wait(unhealthy);
  const isFinished = runs(primaryIn(status.operator), desired.to.version);
  const version = isFinished ? desired.to.version : desired.from;
  const series = seriesOf(version);
  if (status.backup !== undefined && desired.skipsBackups !== true && !backedUp.includes(version)) {
    if (status.backup === null) return wait('the backup process is not responding');
    return { kind: 'back up', version, reason: `full backup: starting, with MySQL ${series}` };
  }
  if (isFinished) return { kind: 'done', reason: `All members run MySQL ${series}. ${followUp}` };
  return { kind: 'begin', reason: 'upgrade: recording the new release' };
}

/**
 * Plans the next member's upgrade. Members are upgraded from the highest ordinal down, as a
 * partitioned StatefulSet rollout requires. A member is upgraded only while it is a replica, and
 * while the other two members can commit writes without it.
 */
function nextMember(
  { until }: UpgradeRequest,
  status: Observation,
  upgrade: Upgrade,
): Decision<UpgradeAction> {
  const { operator } = status;
  const series = seriesOf(upgrade.to.version);
  const old = (operator?.members ?? []).filter((member) => !runs(member, series));
  const first = old[0];
  const last = old.at(-1);
  // Once the primary is upgraded, do not wait for the last old-version member to be healthy. That
  // member does not replicate from a newer primary, and may have transactions that the primary
  // lacks. The member can be repaired only after its own upgrade, because CLONE needs a donor of
  // the same version.
  const isDetached =
    runs(primaryIn(operator), series) && !['unreachable', 'reseeding'].includes(last?.role ?? '');
  const unhealthy = whyNotHealthy(operator, isDetached ? last?.name : undefined);
  if (unhealthy !== undefined) return failedStart(status, upgrade) ?? wait(unhealthy);
  if (first === undefined || last === undefined)
    return { kind: 'finish', reason: `upgrade: making MySQL ${series} the installed release` };
  const cold = whyNotWarm(operator, last.name);
  if (cold !== undefined) return wait(cold);
  if (last.role !== 'primary') {
    const reason = `${last.name}: restarting with MySQL ${series}, which upgrades its data`;
    return { kind: 'upgrade', member: last.name, reason };
  }
  if (first !== last) {
    const reason = `switchover: moving the primary to ${first.name}`;
    return { kind: 'move primary', member: first.name, reason };
  }
  if (until === 'end')
    return { kind: 'switch over', reason: 'check: repeating the checks before the switchover' };
  const reason =
    `Both replicas run MySQL ${series}. ${RESUME}, or add --rollback to undo it. A failover ` +
    'would now promote an upgraded member, and pass the point of no return.';
  return { kind: 'done', reason };
}

/**
 * Returns a failed outcome if a member keeps failing on the new MySQL release, and otherwise
 * undefined.
 */
function failedStart(
  { operator, processes }: Observation,
  { to, assigned }: Upgrade,
): Outcome | undefined {
  const member = processes.find((one) => one.problem !== undefined && assigned.includes(one.name));
  if (member === undefined) return undefined;
  const undo = runs(primaryIn(operator), to.version) ? '' : ', or add --rollback to undo it';
  const reason =
    `The upgrade has stopped, because ${member.name} ${member.problem}\n` +
    `See npx holdfast logs ${member.name}. ${RESUME}${undo}.`;
  return { kind: 'failed', reason, code: 'START_FAILED' };
}

/**
 * Returns a progress line for each upgraded member. If the primary is upgraded, adds a warning that
 * a rollback is no longer possible. The warning depends only on the cluster's state, so it also
 * appears if an unplanned failover promotes an upgraded member.
 */
export function milestones({ operator }: Observation, version: string): readonly string[] {
  const upgraded = (operator?.members ?? []).filter(
    (member) => runs(member, version) && whyNotReady(member) === undefined,
  );
  const lines = upgraded.map((member) => `${member.name}: runs MySQL ${member.version}`);
  const primary = upgraded.find(({ name }) => name === operator?.primary);
  if (primary === undefined) return lines;
  return [
    `POINT OF NO RETURN: the primary ${primary.name} runs MySQL ${primary.version}; the upgrade cannot be rolled back`,
    ...lines,
  ];
}
