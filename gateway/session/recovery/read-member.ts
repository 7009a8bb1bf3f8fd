import { setTimeout as sleep } from 'node:timers/promises';
import { isBestStandby } from '../../members/standby.ts';
import type { Command } from '../commands/command.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import type { Recorder } from '../transaction/recorder.ts';

/**
 * How long a read-port session waits for its lagging replica to catch up, if the session cannot
 * move to another member.
 */
const CATCH_UP_MS = 10_000;
const POLL_MS = 20;

async function waitForReplica({ replicas, holdMs }: Context, link: Link): Promise<void> {
  const endsAt = performance.now() + Math.min(holdMs, CATCH_UP_MS);
  while (!link.backend.isClosed && !replicas.has(link.backend.member)) {
    if (performance.now() > endsAt) link.abandon();
    await Promise.all([replicas.use(), sleep(POLL_MS)]);
  }
}

/** Like {@link changeMember}, for a session of the other site. See `sourceOf`. */
export function changeSource({ topology }: Context, link: Link): Promise<void> | undefined {
  if (link.isOnPrimary || isBestStandby(topology, link.primary)) return undefined;
  link.abandon();
  return Promise.resolve();
}

/**
 * Moves a session on the gateway's read-only port to a better member, between transactions. An
 * up-to-date replica is best, then the primary, then a lagging replica.
 * @returns undefined if the command can run now. Otherwise, a promise that resolves when the
 * current member has caught up, or when the session has disconnected from that member in order to
 * move
 */
export function changeMember(
  context: Context,
  link: Link,
  { state, usedNames }: Recorder,
  { statement, cursor }: Command,
): Promise<void> | undefined {
  const { replicas } = context;
  // Fetch from an open cursor on the same member even if the member lags, because the cursor's rows
  // are already fixed.
  if (cursor?.isOpen === true) return undefined;
  const isUsable = link.isOnPrimary || replicas.has(link.backend.member);
  const hasBetter = link.isOnPrimary ? replicas.exist : replicas.isLeaving(link.backend.member);
  if (isUsable && !hasBetter) return undefined;
  const isPinned = (state.pin ?? usedNames.statefulProgram()) !== undefined;
  // Stay on this member if moving would lose session state, a cursor, or an earlier result that the
  // statement reads, such as `FOUND_ROWS()`.
  if (isPinned || link.cursors.size > 0 || (statement?.uses.length ?? 0) > 0)
    return isUsable ? undefined : waitForReplica(context, link);
  link.abandon();
  return Promise.resolve();
}
