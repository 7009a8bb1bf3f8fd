import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from '../commands/command.ts';
import type { Link } from '../connection/link.ts';
import type { Context } from '../context.ts';
import type { Recorder } from '../transaction/recorder.ts';

/** How long a reader that cannot move to another member waits for its replica to catch up. */
const CATCH_UP_MS = 10_000;
const POLL_MS = 20;

async function waitForReplica({ replicas, holdMs }: Context, link: Link): Promise<void> {
  const endsAt = performance.now() + Math.min(holdMs, CATCH_UP_MS);
  while (!link.backend.isClosed && !replicas.has(link.backend.member)) {
    if (performance.now() > endsAt) link.abandon();
    await Promise.all([replicas.use(), sleep(POLL_MS)]);
  }
}

/**
 * Moves a read-port session to a better member, between two transactions. Prefers a fresh replica
 * to the primary, and the primary to a stale replica.
 * @returns undefined if the command can run now; otherwise a promise that resolves when it can, or
 * when the connection is abandoned
 */
export function changeMember(
  context: Context,
  link: Link,
  { state, usedNames }: Recorder,
  { statement, cursor }: Command,
): Promise<void> | undefined {
  const { replicas } = context;
  // A fetch stays on its member even if that lags, because an open cursor's rows are already fixed.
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
