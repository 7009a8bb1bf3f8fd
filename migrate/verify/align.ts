import { isDeepStrictEqual } from 'node:util';
import { untilApplied } from '../apply/reach.ts';
import { type Cursor, CURSOR, VERIFY_LOCK, withApplyLock } from '../cursor.ts';
import { Refused, Unavailable } from '../errors.ts';
import { currentPosition } from '../position.ts';
import { MigrationSession } from '../session.ts';
import { compareDefinitions } from '../snapshot/compare.ts';
import type { Snapshot } from '../snapshot/snapshot.ts';
import type { Sequenced } from '../stored-row.ts';

async function cursorOf(session: MigrationSession): Promise<Sequenced<Cursor>> {
  const cursor = await CURSOR.read(session);
  if (cursor === undefined) throw new Refused('Cannot verify: no changes are being followed.');
  return cursor;
}

/**
 * Starts snapshots of the source and the cluster at the same replication position, by pausing
 * replication there.
 * @returns the objects whose definitions differ. They are compared during the pause, because
 * comparing views needs the tables as of that position
 */
export async function align(
  origin: Snapshot,
  destination: Snapshot,
  databases: readonly string[],
  signal: AbortSignal,
): Promise<readonly string[]> {
  using session = await MigrationSession.open(destination.reader.server, signal);
  // Let the follower catch up first. A long-lived snapshot delays the origin's InnoDB purge, and is
  // more exposed to DDL.
  await untilApplied(session, await currentPosition(origin.reader), signal);
  // Replication stays paused only while this session holds VERIFY_LOCK. The short wait_timeout
  // releases that lock if this process freezes.
  await session.query('SET wait_timeout = 30');
  if ((await session.value(`SELECT GET_LOCK(${VERIFY_LOCK}, 10)`)) !== '1')
    throw new Unavailable('Another verification is starting');

  // Block replication until the snapshot's position is stored in `stopAt`, so that it cannot run
  // past that position.
  const stopAt = await withApplyLock(session, async () => {
    const cursor = await cursorOf(session);
    const position = await origin.beginAtPosition(databases);
    await CURSOR.replace(session, cursor, { ...cursor.value, stopAt: position });
    return position;
  });
  await untilApplied(session, stopAt, signal);
  return await withApplyLock(session, async () => {
    const cursor = await cursorOf(session);
    if (!isDeepStrictEqual(cursor.value.stopAt, stopAt))
      throw new Unavailable('The follower did not pause for the verification');
    await destination.begin();
    await CURSOR.replace(session, cursor, { ...cursor.value, stopAt: undefined });
    return compareDefinitions(origin.reader, destination.reader, session, databases);
  });
}
