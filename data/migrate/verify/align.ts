import { isDeepStrictEqual } from 'node:util';
import { untilApplied } from '../apply/wait-for-position.ts';
import { type Cursor, CURSOR, VERIFY_LOCK, withApplyLock } from '../cursor.ts';
import { Refused, Unavailable } from '../errors.ts';
import { reconcileIndexes } from '../indexes/reconcile.ts';
import { currentPosition } from '../position.ts';
import { MigrationSession } from '../session.ts';
import { compareDefinitions } from '../snapshot/compare.ts';
import type { Snapshot } from '../snapshot/snapshot.ts';
import type { Sequenced } from '../stored-row.ts';
import { refuseRecopy } from './recheck.ts';

async function cursorOf(session: MigrationSession): Promise<Sequenced<Cursor>> {
  const cursor = await CURSOR.read(session);
  if (cursor === undefined) throw new Refused('Cannot verify: no changes are being followed.');
  return cursor;
}

/**
 * Pauses the migration's replication, and starts snapshots of the source and the cluster at the
 * same replication position. Also compares object definitions before replication resumes. A view is
 * compared by recreating it, so its tables must not have changed since the snapshots.
 * @returns the objects whose definitions differ
 */
export async function align(
  origin: Snapshot,
  destination: Snapshot,
  databases: readonly string[],
  { signal, report }: { readonly signal: AbortSignal; readonly report: (text: string) => unknown },
): Promise<readonly string[]> {
  using session = await MigrationSession.open(destination.reader.server, signal);
  await refuseRecopy(session);
  // Let replication catch up first, to keep the snapshot short-lived. An open snapshot delays
  // InnoDB purge on the origin server, and concurrent DDL can invalidate it.
  await untilApplied(session, await currentPosition(origin.reader), signal);
  // Take VERIFY_LOCK: the migration's replication pauses for a verification only while that lock is
  // held. If this process freezes, the short wait_timeout ends the session, which releases the lock
  // and lets replication resume.
  await session.query('SET wait_timeout = 30');
  if ((await session.value(`SELECT GET_LOCK(${VERIFY_LOCK}, 10)`)) !== '1')
    throw new Unavailable('Another verification is starting');

  // Block replication until the snapshot's position is stored in `stopAt`. Otherwise replication
  // could run past that position.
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
    await reconcileIndexes(origin.reader, session, databases, report);
    await destination.begin();
    await CURSOR.replace(session, cursor, { ...cursor.value, stopAt: undefined });
    return compareDefinitions(origin.reader, destination.reader, session, databases);
  });
}
