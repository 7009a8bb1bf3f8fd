import { contains, formatGtidSet, ofServer, parseGtidSet } from '../../../common/gtid/set.ts';
import { seriesOf } from '../../../common/mysql/series.ts';
import type { OperatorView } from '../../../operator/view.ts';
import { primaryIn, whyNotHealthy } from '../health.ts';
import type { Observation, Upgrade } from '../installation.ts';
import { wait, type Decision } from '../operation.ts';
import { RESUME, runs } from './next.ts';

export interface RollbackRequest {
  readonly kind: 'rollback';
  readonly shard: number;
  /** The version to return to. */
  readonly from: string;
}

export interface RollbackCheckpoint {
  /**
   * For each member being rolled back, the GTIDs that the other two members must have before that
   * member's data is discarded. The GTIDs are the primary's {@link positionOf}, read once the member
   * is down because the old MySQL release refuses the upgraded data.
   */
  readonly required: Readonly<Record<string, string | undefined>>;
}

export interface RollbackObserved extends RollbackCheckpoint {
  readonly status: Observation;
  readonly upgrade: Upgrade | undefined;
}

export type RollbackAction = { readonly reason: string } & (
  | { readonly kind: 'revert' | 'read position' | 'set aside'; readonly member: string }
  | { readonly kind: 'abandon' }
);

/**
 * Returns the GTIDs that the primary has written under its current UUID. A member that has them has
 * all earlier ones too, since replicas commit in the primary's order. The whole set, with the tags
 * of every former UUID, may not fit in the ConfigMap that stores the checkpoint.
 */
export function positionOf(operator: OperatorView | null): string | undefined {
  const { executed, serverUuid } = primaryIn(operator) ?? {};
  if (typeof executed !== 'string') return undefined;
  const own = ofServer(parseGtidSet(executed), serverUuid ?? '');
  return own.size === 0 ? executed : formatGtidSet(own);
}

/** Matches the startup error of a member whose data belongs to a different MySQL series. */
const REFUSES = /holds data of MySQL/;

export const NOTHING_TO_UNDO =
  'No upgrade is in progress. A finished one cannot be rolled back: restore a backup from before it.';

/**
 * Explains why the upgrade can no longer be rolled back, or returns undefined if it can. A rollback
 * is impossible once the primary runs the new release, or all members are configured for that
 * release.
 */
export function whyIrreversible(
  operator: OperatorView | null,
  { to, assigned }: Upgrade,
): string | undefined {
  if (!runs(primaryIn(operator), to.version) && assigned.length !== operator?.members.length)
    return undefined;
  return (
    `The upgrade is past the point of no return: MySQL ${seriesOf(to.version)} has accepted ` +
    `writes, and a downgrade is not supported. ${RESUME}.`
  );
}

/**
 * Returns the upgraded replicas to the old release, one at a time. MySQL cannot downgrade data, so
 * each is re-seeded.
 */
export function nextRollback(
  { from }: RollbackRequest,
  { status: { operator, processes }, upgrade, required }: RollbackObserved,
): Decision<RollbackAction> {
  const series = seriesOf(from);
  if (upgrade === undefined) return ending(operator, series);
  const irreversible = whyIrreversible(operator, upgrade);
  if (irreversible !== undefined)
    return { kind: 'failed', reason: irreversible, code: 'UNSUPPORTED_VERSION' };
  const { assigned } = upgrade;
  const refusing = processes.find(
    ({ name, problem = '' }) => !assigned.includes(name) && REFUSES.test(problem),
  );
  if (refusing !== undefined) return discardData(operator, refusing.name, required[refusing.name]);
  // Find a member that is configured for the new MySQL release or still runs it. After an
  // interrupted rollback step, a member can be configured for the old release but still run the new
  // one.
  const member = operator?.members.find(
    (one) =>
      assigned.includes(one.name) || (runs(one, upgrade.to.version) && one.role !== 'unreachable'),
  );
  // A member without data acknowledges no commits, so it can be restarted even while the cluster is
  // unhealthy.
  const unhealthy = member?.executed === '' ? undefined : whyNotHealthy(operator, member?.name);
  if (unhealthy !== undefined) return wait(unhealthy);
  if (member === undefined)
    return { kind: 'abandon', reason: 'rollback: removing the new release' };
  const reason = `${member.name}: restarting with MySQL ${series}, to be re-seeded`;
  return { kind: 'revert', member: member.name, reason };
}

function ending(operator: OperatorView | null, series: string): Decision<never> {
  const primary = primaryIn(operator);
  if (primary === undefined) return wait('there is no primary');
  return runs(primary, series)
    ? { kind: 'done', reason: `The upgrade is rolled back: all members run MySQL ${series}.` }
    : { kind: 'failed', reason: NOTHING_TO_UNDO, code: 'OPERATION_REFUSED' };
}

/**
 * Plans to move a member's upgraded data directory out of the way, so that the member can be
 * re-seeded on the old release. First waits until both other members have every transaction that
 * the directory might contain.
 */
function discardData(
  operator: OperatorView | null,
  member: string,
  required: string | undefined,
): Decision<RollbackAction> {
  const members = operator?.members ?? [];
  const reason = `${member}: setting its upgraded data aside`;
  const isEmpty = members.some(({ name, executed }) => name === member && executed === '');
  if (isEmpty) return { kind: 'set aside', member, reason };
  const unhealthy = whyNotHealthy(operator, member);
  if (unhealthy !== undefined) return wait(unhealthy);
  if (required === undefined) return { kind: 'read position', member, reason };
  const lacking = members.find(
    ({ name, executed }) =>
      name !== member && !contains(parseGtidSet(executed ?? ''), parseGtidSet(required)),
  );
  if (lacking !== undefined) return wait(`${lacking.name} does not have all transactions yet`);
  return { kind: 'set aside', member, reason };
}
