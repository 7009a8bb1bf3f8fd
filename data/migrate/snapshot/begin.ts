import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Rejected, Unavailable } from '../errors.ts';
import { currentPosition, hasReached, type MigrationPosition } from '../position.ts';
import { runningStatements } from '../process-list.ts';
import { MigrationSession } from '../session.ts';
import { definitionsOf } from './definitions.ts';
import { tablesOf } from './tables.ts';

/*
 * Two ways to start a consistent snapshot at a known binary log position. Either can fail, and then
 * returns undefined.
 */

export const BEGIN = 'START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY';
export const SHOW_ALL_COLUMNS =
  'SET sql_notes = OFF /*!80030 , show_gipk_in_create_table_and_information_schema = ON */';

/**
 * Whether any transaction is committing. A committing transaction appears in `gtid_owned` or, if it
 * has no GTID, in `Ongoing_anonymous_transaction_count`. It appears there before it is written to
 * the binary log, and stays until its changes are visible.
 */
async function isCommitting(
  session: MigrationSession,
  { kind }: MigrationPosition,
): Promise<boolean> {
  if (kind === 'file') {
    const [count] = await session.query(
      "SHOW GLOBAL STATUS LIKE 'Ongoing_anonymous_transaction_count'",
    );
    if (count?.['Value'] !== '0') return true;
  }
  return (await session.value('SELECT @@global.gtid_owned')) !== '';
}

/**
 * Starts a snapshot without locks. This needs a moment in which no transaction on the server is
 * committing.
 */
export async function beginBetweenCommits(
  reader: MigrationSession,
): Promise<MigrationPosition | undefined> {
  for (let attempt = 0; attempt < 40; attempt += 1) {
    const position = await currentPosition(reader);
    // The snapshot matches the position only if no commit is in progress. A binlog file offset
    // advances before a commit becomes visible, so with offsets, check before starting the
    // snapshot. A GTID set advances after the commit becomes visible, so with GTIDs, check after
    // starting the snapshot.
    if (position.kind === 'file' && (await isCommitting(reader, position))) continue;
    await reader.query(BEGIN);
    if (position.kind === 'gtid' && (await isCommitting(reader, position))) continue;
    if (hasReached(position, await currentPosition(reader))) return position;
  }
  return undefined;
}

/**
 * The total timeout for locking all tables. `lock_wait_timeout` only applies to each table
 * separately.
 */
const LOCK_TIMEOUT_MS = 500;
/** The errors of a failed attempt to lock the tables: ER_NO_SUCH_TABLE and ER_LOCK_WAIT_TIMEOUT. */
const MISSED = new Set([1146, 1205]);

async function isCommittingDdl(session: MigrationSession): Promise<boolean> {
  const committing = await runningStatements(session, ({ state }) =>
    /commit|semi-sync/i.test(state),
  );
  return committing.some((sql) => /(^|\*\/|\n) *(CREATE|ALTER|DROP|RENAME)/i.test(sql));
}

/**
 * Starts a snapshot while briefly blocking writes with LOCK TABLES.
 * @param mode the lock type. READ lets other sessions keep reading, but MySQL never grants that
 * lock on a table that always has a write in progress. WRITE also blocks readers
 */
export async function beginUnderLock(
  reader: MigrationSession,
  databases: readonly string[],
  mode: 'READ' | 'WRITE',
  signal: AbortSignal,
): Promise<MigrationPosition | undefined> {
  using locker = await MigrationSession.open(reader.server, signal);
  await locker.query(SHOW_ALL_COLUMNS);
  const locked = new Set((await tablesOf(locker, databases)).map(({ path }) => path));
  // The short wait_timeout makes the server release the table locks even if this process freezes.
  await locker.query('SET lock_wait_timeout = 1, wait_timeout = 2');
  if (locked.size > 0) {
    const locking = locker
      .query(`LOCK TABLES ${[...locked].map((path) => `${path} ${mode}`).join()}`)
      .then(
        () => 'locked',
        (error: unknown) => {
          if (
            error instanceof Unavailable ||
            (error instanceof Rejected && MISSED.has(error.errno))
          )
            return 'missed';
          throw error;
        },
      );
    if ((await Promise.race([locking, sleep(LOCK_TIMEOUT_MS)])) !== 'locked') {
      await reader.query(`KILL ${locker.connection.threadId}`).catch(() => undefined);
      return undefined;
    }
  }

  // Table locks do not stop other sessions from creating objects. To detect a new object, compare
  // the definitions in two snapshots, taken before and after reading the binlog position.
  await reader.query(BEGIN);
  if (await isCommittingDdl(reader)) return undefined;
  const position = await currentPosition(reader);
  if (await isCommittingDdl(reader)) return undefined;
  // Start the second snapshot. START TRANSACTION also releases this session's table locks.
  await locker.query(BEGIN);
  const later = await definitionsOf(locker, databases);
  const isExact =
    isDeepStrictEqual(later, await definitionsOf(reader, databases)) &&
    (await tablesOf(reader, databases)).every(({ path }) => locked.has(path));
  return isExact ? position : undefined;
}
