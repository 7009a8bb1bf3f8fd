import { setTimeout as sleep } from 'node:timers/promises';
import { CURSOR } from '../cursor.ts';
import { Refused } from '../errors.ts';
import { hasReached, type MigrationPosition } from '../position.ts';
import type { MigrationSession } from '../session.ts';

const POLL_MS = 10;

/**
 * Waits until the destination has applied all changes before the position `goal`. The session must
 * neither hold APPLY_LOCK nor be in a transaction.
 * @throws Refused if the destination has no stored replication position
 */
export async function untilApplied(
  destination: MigrationSession,
  goal: MigrationPosition,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const cursor = await CURSOR.read(destination);
    if (cursor === undefined) throw new Refused(`The ${destination.server.kind} is not following.`);
    if (hasReached(cursor.value.position, goal)) return;
    await sleep(POLL_MS, undefined, { signal });
  }
}
