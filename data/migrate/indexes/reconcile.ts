import { bytesOf } from '../../../common/sql/latin1.ts';
import { HOUSEKEEPING_THREAD } from '../ddl/attempt.ts';
import { executeWith } from '../ddl/settings.ts';
import { Rejected } from '../errors.ts';
import type { MigrationSession } from '../session.ts';
import { StoredRow } from '../stored-row.ts';
import { indexesIn } from './catalog.ts';
import { planIndexes } from './plan.ts';

/*
 * MySQL adds an index for a foreign key that has none, and drops this *implicit* index when another
 * can replace it. No statement shows which indexes are implicit, and a copy's are all explicit. The
 * same DDL can therefore leave other indexes on the destination. That affects no rows, so it is
 * corrected whenever the origin's indexes at the follower's position are known.
 *
 * Callers must hold APPLY_LOCK on the destination.
 */

/** The paths of the tables on which followed DDL may have left other indexes. */
const DRIFTED = new StoredRow<readonly string[]>('drifted');

export async function noteDrift(destination: MigrationSession, path: string): Promise<void> {
  const row = await DRIFTED.read(destination);
  if (row === undefined) await DRIFTED.reset(destination, [path]);
  else if (!row.value.includes(path)) await DRIFTED.replace(destination, row, [...row.value, path]);
}

/**
 * Changes a table's indexes.
 * @returns false if MySQL rejects that. A verification reports the difference that remains
 */
export async function alterIndexes(
  destination: MigrationSession,
  path: string,
  clauses: readonly string[],
  log: (text: string) => unknown,
): Promise<boolean> {
  if (clauses.length === 0) return false;
  const sql = `ALTER TABLE ${path} ${clauses.join(', ')}`;
  try {
    await executeWith(destination, bytesOf(sql), {
      sql_mode: "'ALLOW_INVALID_DATES'",
      pseudo_thread_id: HOUSEKEEPING_THREAD,
    });
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    await log(`cannot match implicit indexes with ${sql}. ${error.message}`);
    return false;
  }
  await log(`matched implicit indexes on the ${destination.server.kind}: ${sql}`);
  return true;
}

/**
 * Removes the differences that implicit indexes have caused in any table.
 * @param origin a snapshot at the position where the follower is paused
 */
export async function reconcileIndexes(
  origin: MigrationSession,
  destination: MigrationSession,
  databases: readonly string[],
  log: (text: string) => unknown,
): Promise<void> {
  const drifted = new Set((await DRIFTED.read(destination))?.value);
  const wanted = await indexesIn(origin, databases);
  let isComplete = true;
  for (const [path, actual] of await indexesIn(destination, databases)) {
    const clauses = planIndexes(actual, wanted.get(path) ?? [], drifted.has(path));
    if (clauses.length > 0 && !(await alterIndexes(destination, path, clauses, log)))
      isComplete = false;
  }
  if (isComplete) await DRIFTED.clear(destination);
}
