import { untilApplied } from '../apply/wait-for-position.ts';
import { NOT_CAUGHT_UP, Refused } from '../errors.ts';
import { currentPosition } from '../position.ts';
import type { Direction } from '../server.ts';
import { MigrationSession } from '../session.ts';

const TIMEOUT_MS = 30_000;

/**
 * Waits until the migration's replication lag is low: the latest change on the writable server must
 * be applied on the other server within `maxLagMs`.
 * @throws Refused on a timeout. Only the follower's status tells whether it is slow or blocked.
 */
export async function untilCaughtUp(
  direction: Direction,
  maxLagMs: number,
  stop: AbortSignal,
): Promise<void> {
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const signal = AbortSignal.any([stop, timeout]);
  using origin = await MigrationSession.open(direction.origin, signal);
  using destination = await MigrationSession.open(direction.destination, signal);
  try {
    for (;;) {
      const startedAt = performance.now();
      await untilApplied(destination, await currentPosition(origin), signal);
      if (performance.now() - startedAt <= maxLagMs) return;
    }
  } catch (error) {
    if (!timeout.aborted) throw error;
    throw new Refused(`${NOT_CAUGHT_UP} within ${TIMEOUT_MS / 1000} s.`);
  }
}
