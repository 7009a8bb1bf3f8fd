import { mayBeUnrecorded } from '../../../common/upgrades/maintenance-record.ts';
import { fromEachShard } from '../each-shard.ts';
import type { Operation } from '../operation.ts';
import { requireAllMembers } from '../pause/refusal.ts';
import type { Request } from '../record.ts';
import { act } from './act.ts';
import { next, type Checkpoint, type Observed, type PasswordAction } from './next.ts';
import { rotationIn } from './secrets.ts';

/** Rotates all of holdfast's own passwords without downtime. */
export const passwords: Operation<Request, Observed, PasswordAction, Checkpoint> = {
  async observe({ installation, checkpoint: { shard = 0, completed = [] } }) {
    const own = installation.shard(shard);
    const upgrades = await fromEachShard(installation, ({ releases }) => releases.pending());
    if (completed.length === 0) {
      const all = await fromEachShard(installation, ({ observe }) => observe());
      for (const [index, { processes }] of all.entries())
        requireAllMembers('change the passwords', processes, index);
    }
    return {
      shard,
      completed,
      shardCount: upgrades.length,
      isUpgrading: upgrades.some((upgrade) => upgrade !== undefined),
      rotation: rotationIn((await own.secrets.read()).value),
      clients: await own.clients(),
      status: await own.observe(),
    };
  },
  next,
  act,
  /** Resumes a rotation that is unfinished, but has no record. */
  async discover(installation, last) {
    if (!mayBeUnrecorded('passwords', last)) return undefined;
    const stored = await fromEachShard(installation, ({ secrets }) => secrets.read());
    const isBegun = stored.some(({ value }) => rotationIn(value) !== 'none');
    return isBegun ? { kind: 'passwords' } : undefined;
  },
  timeoutMs: 600_000,
  // Wait one extra poll, so that the operator's status reflects the previous step.
  settleMs: 400,
};
