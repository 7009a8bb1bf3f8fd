import type { Operation } from '../operation.ts';
import { switchOver, type SwitchoverCheckpoint } from '../switchover.ts';
import { next, type Observed, type PauseAction, type PauseRequest } from './next.ts';

/** How long the cluster may be unhealthy before the refusal. One slow response must not cause it. */
const TOLERATED_MS = 2000;
/** The same after a switchover, when the replicas have yet to reconnect. */
const AFTER_SWITCHOVER_MS = 60_000;

interface Checkpoint extends SwitchoverCheckpoint, Pick<Observed, 'isStopped'> {
  /** Unix time in milliseconds. */
  readonly waitsUntil: number;
}

/**
 * Takes a member out for maintenance. Since one operation runs at a time, two requests cannot both
 * find the other members healthy. Bringing it back is no operation, so that nothing can delay it.
 */
export const pause: Operation<PauseRequest, Observed, PauseAction, Checkpoint> = {
  timeoutMs: 600_000,
  next,
  async observe({ installation, desired, checkpoint, save }) {
    const { isStopped, waitsUntil = Date.now() + TOLERATED_MS } = checkpoint;
    if (checkpoint.waitsUntil === undefined) await save({ waitsUntil });
    const own = installation.shard(desired.shard);
    return {
      isStopped,
      mayWait: Date.now() < waitsUntil,
      isUpgrading: (await own.releases.pending()) !== undefined,
      status: await own.observe(),
    };
  },
  async act({ kind }, context) {
    const { installation, desired, save, report } = context;
    const own = installation.shard(desired.shard);
    if (kind === 'stop') {
      await own.pauseMember(desired.member);
      return await save({ isStopped: true });
    }
    try {
      report(await switchOver(own, context));
    } finally {
      await save({ waitsUntil: Date.now() + AFTER_SWITCHOVER_MS });
    }
  },
};
