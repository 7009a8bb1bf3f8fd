import { mayBeUnrecorded } from '../../../common/upgrades/maintenance-record.ts';
import { fromEachShard } from '../each-shard.ts';
import type { Operation } from '../operation.ts';
import { withRestarts } from '../progress.ts';
import { act, actOnRollback } from './act.ts';
import {
  nextRollback,
  whyIrreversible,
  type RollbackAction,
  type RollbackCheckpoint,
  type RollbackObserved,
  type RollbackRequest,
} from './next-rollback.ts';
import {
  milestones,
  next,
  type Checkpoint,
  type Observed,
  type UpgradeAction,
  type UpgradeRequest,
} from './next.ts';

/**
 * `timeoutMs` is long, because MySQL upgrades large schemas slowly. `settleMs` is a pause that lets
 * clients reconnect to a restarted member.
 */
const TIMING = { timeoutMs: 1_800_000, settleMs: 1500 };

/** Upgrades the members of one shard to another series of MySQL. */
export const upgrade: Operation<UpgradeRequest, Observed, UpgradeAction, Checkpoint> = {
  async observe({ installation, desired, checkpoint, report, save }) {
    const { backedUp = [], reported = [] } = checkpoint;
    const own = installation.shard(desired.shard);
    const status = await own.observe();
    const lines = milestones(status, desired.to.version).filter((line) => !reported.includes(line));
    for (const line of lines) report(line);
    if (lines.length > 0) await save({ reported: [...reported, ...lines] });
    const followUp = own.releases.followUp(desired.to);
    return { status, upgrade: await own.releases.pending(), backedUp, followUp };
  },
  next: (desired, observed) => withRestarts(next(desired, observed), observed.status),
  act,
  /**
   * Resumes a MySQL upgrade that has no record, but only if a rollback is no
   * longer possible. Otherwise, the administrator may have stopped the upgrade on purpose, and must
   * resume it explicitly.
   */
  async discover(installation, last, keepPolling) {
    if (!mayBeUnrecorded('upgrade', last)) return undefined;
    const upgrades = await fromEachShard(installation, ({ releases }) => releases.pending());
    for (const [shard, pending] of upgrades.entries()) {
      if (pending === undefined) continue;
      keepPolling();
      const { operator } = await installation.shard(shard).observe();
      if (whyIrreversible(operator, pending) !== undefined)
        return { kind: 'upgrade', shard, from: pending.from, to: pending.to, until: 'end' };
    }
    return undefined;
  },
  ...TIMING,
};

/** Undoes a MySQL upgrade, which is possible until an upgraded member becomes the primary. */
export const rollback: Operation<
  RollbackRequest,
  RollbackObserved,
  RollbackAction,
  RollbackCheckpoint
> = {
  async observe({ installation, desired, checkpoint: { required = {} } }) {
    const own = installation.shard(desired.shard);
    return { status: await own.observe(), upgrade: await own.releases.pending(), required };
  },
  next: (desired, observed) => withRestarts(nextRollback(desired, observed), observed.status),
  act: actOnRollback,
  ...TIMING,
};
