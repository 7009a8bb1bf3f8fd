import { readFileSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import {
  BinlogReader,
  GtidTally,
  SLICE_BYTES,
  type Transaction,
} from '../../../common/binlog/reader.ts';
import { Problem, saysDiskFull } from '../../../common/errors/problem.ts';
import {
  type GtidSet,
  contains,
  count,
  intersection,
  parseGtidSet,
  subtract,
  union,
} from '../../../common/gtid/set.ts';
import type { DriverError } from '../../../common/mysql-client/errors.ts';
import {
  APPLIER_DEADLOCK,
  APPLIER_DEADLOCK_STATEMENT,
} from '../../../common/mysql/applier-deadlock.ts';
import type { MemberDirectory } from '../../../common/servers/mysql/files.ts';
import { type PrivateMysqld, diskFull } from '../private-mysqld.ts';
import { type Catalog, settingsOf } from '../repository/catalog.ts';

/* Applies archived binlogs with mysqld's own applier, by installing them as its relay logs. */

/** Binlogs that were truncated exactly at the recovery target. */
export interface CutBinlogs {
  readonly paths: readonly string[];
  readonly gtids: GtidSet;
  readonly gtidsByFile: readonly GtidSet[];
  /** `last` is the last included transaction, and `next` is the first excluded one. */
  readonly last: Transaction | undefined;
  readonly next: Transaction | undefined;
}

/**
 * Truncates the binlogs just before the first transaction for which `isOver` is true. Everything
 * after that point is dropped, even a transaction with an earlier timestamp, which can occur if two
 * primaries' clocks differ. Also removes any incomplete transaction from the end of each file.
 * @param paths the files, which are modified in place
 */
export async function cutBinlogs(
  paths: readonly string[],
  isOver: (transaction: Transaction) => boolean,
): Promise<CutBinlogs> {
  const tallies: GtidTally[] = [];
  let last: Transaction | undefined;
  const isFirstUnwanted = (transaction: Transaction): boolean => {
    if (isOver(transaction)) return true;
    tallies.at(-1)?.add(transaction);
    last = transaction;
    return false;
  };
  const before = (next: Transaction | undefined): CutBinlogs => {
    const gtidsByFile = tallies.map(({ set }) => set);
    return {
      paths: paths.slice(0, tallies.length),
      gtids: union(...gtidsByFile),
      gtidsByFile,
      last,
      next,
    };
  };
  for (const path of paths) {
    tallies.push(new GtidTally());
    const reader = new BinlogReader(path);
    do {
      await nextTurn();
      const next = reader.read(SLICE_BYTES).find(isFirstUnwanted);
      if (next !== undefined) {
        truncateSync(path, next.from);
        return before(next);
      }
    } while (reader.hasMore);
    truncateSync(path, reader.whole);
  }
  return before(undefined);
}

/** Options for {@link replay}. */
export interface Replay {
  readonly server: PrivateMysqld;
  readonly directory: MemberDirectory;
  /**
   * The binlogs to apply. Each file that contains a transaction is moved into the data directory,
   * and deleted after it is applied.
   */
  readonly binlogs: CutBinlogs;
  /** The catalog that lists the binlogs, under the same file names. */
  readonly catalog: Catalog;
  /** Transactions to skip. */
  readonly undone: GtidSet;
  /** Receives progress messages. */
  readonly report: (text: string) => void;
  readonly signal: AbortSignal;
}

const POLL_MS = 100;

const RELAY_LOG = 'archived.000001';

const CREATE_CHANNEL = "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'archive.invalid'";
const FROM = `CHANGE REPLICATION SOURCE TO RELAY_LOG_FILE = '${RELAY_LOG}', RELAY_LOG_POS = 4`;

/** The transactions that a server has executed. */
export async function executedOn({ query }: PrivateMysqld): Promise<GtidSet> {
  const [row] = await query('SELECT @@global.gtid_executed AS executed');
  return parseGtidSet(String(row?.['executed']));
}

/**
 * Applies binlogs, skipping the transactions that the server has already executed.
 * @returns the resulting `gtid_executed`
 * @throws Problem if a transaction cannot be applied
 */
export async function replay(task: Replay): Promise<GtidSet> {
  const { server, undone } = task;
  const { paths, gtids, gtidsByFile } = task.binlogs;
  await server.query('STOP REPLICA; RESET REPLICA ALL');
  await skip(server, intersection(gtids, undone));
  for (const [index, path] of paths.entries()) {
    const inFile = gtidsByFile[index];
    if (inFile !== undefined && inFile.size > 0) await replayFile(task, path, inFile);
  }
  return executedOn(server);
}

/**
 * Applies one binlog with a newly started replication applier. Files from different members have
 * unrelated logical clocks, so an applier that continued across files could ignore transaction
 * dependencies or wait forever.
 */
async function replayFile(task: Replay, path: string, gtids: GtidSet): Promise<void> {
  const { server, directory, catalog } = task;
  const settings = settingsOf(catalog, basename(path));
  if (settings !== undefined) await server.configure(settings);
  // Create the replication channel before moving the binlog in as a relay log. On creating a
  // channel, mysqld scans the existing relay logs, and silently truncates them at any reused XA
  // transaction ID.
  await server.query(CREATE_CHANNEL);
  renameSync(path, join(directory.data, RELAY_LOG));
  // Put the file first in the relay log index, so that mysqld's active relay log stays last.
  const index = join(directory.data, 'relay.index');
  writeFileSync(index, `./${RELAY_LOG}\n${readFileSync(index, 'utf8')}`);
  // Make mysqld reread the relay log index.
  await server.query('FLUSH RELAY LOGS');
  await server.query(FROM);
  await server.query('START REPLICA SQL_THREAD');
  const error = (await applied(task, gtids)) && (await appliedSerially(task, gtids));
  if (error !== undefined)
    throw new Problem(`Applying an archived transaction failed: ${error.slice(0, 300)}`, {
      code: 'RESTORE_FAILED',
    });
  await server.query('STOP REPLICA; RESET REPLICA ALL');
}

const WORKERS = `SELECT PROCESSLIST_ID AS id FROM performance_schema.threads WHERE NAME = 'thread/sql/replica_worker'`;
const ER_NO_SUCH_THREAD = 1094;

/**
 * Continues with one worker after a failure, which may be due to the order of the workers. A replica
 * does not compute a functional index for a row that it deletes, so its binlog lets an insert of the
 * same unique value overtake that delete.
 */
async function appliedSerially(task: Replay, gtids: GtidSet): Promise<string | undefined> {
  const { query } = task.server;
  const [row] = await query('SELECT @@global.replica_parallel_workers AS workers');
  // STOP REPLICA would wait for a worker that waits for a lock.
  for (const { id } of await query(WORKERS))
    await query(`KILL ${Number(id)}`).catch((error: unknown) => {
      if ((error as DriverError).errno !== ER_NO_SUCH_THREAD) throw error;
    });
  await query('STOP REPLICA; SET GLOBAL replica_parallel_workers = 1; START REPLICA SQL_THREAD');
  const error = await applied(task, gtids);
  await query(`SET GLOBAL replica_parallel_workers = ${Number(row?.['workers'])}`);
  return error;
}

const APPLIER = 'performance_schema.replication_applier_status_by';
const lastErrorOf = (threads: 'worker' | 'coordinator'): string =>
  `(SELECT MAX(LAST_ERROR_MESSAGE) FROM ${APPLIER}_${threads} WHERE LAST_ERROR_NUMBER > 0)`;
const ERROR = `SELECT COALESCE(${lastErrorOf('worker')}, ${lastErrorOf('coordinator')}) AS error`;

const isDeadlocked = async (server: PrivateMysqld): Promise<boolean> =>
  Number((await server.query(APPLIER_DEADLOCK_STATEMENT))[0]?.['deadlocked']) === 1;

/** A replay fails if this many polls in a row show a deadlock, and no commit. */
const DEADLOCK_POLLS = 20;

/** Waits until the applier has executed the transactions. @returns its error, if it stops before */
async function applied(
  { server, directory, binlogs, report, signal }: Replay,
  gtids: GtidSet,
): Promise<string | undefined> {
  let before: GtidSet = new Map();
  let deadlockPolls = 0;
  for (;;) {
    signal.throwIfAborted();
    const executed = await executedOn(server);
    if (contains(executed, gtids)) return undefined;
    deadlockPolls =
      contains(before, executed) && (await isDeadlocked(server)) ? deadlockPolls + 1 : 0;
    before = executed;
    report(
      `applying binary logs: ${count(subtract(binlogs.gtids, executed))} transactions ` +
        'remaining',
    );
    const error: unknown =
      deadlockPolls < DEADLOCK_POLLS ? (await server.query(ERROR))[0]?.['error'] : APPLIER_DEADLOCK;
    if (typeof error === 'string' && saysDiskFull(error)) throw diskFull(directory);
    if (typeof error === 'string') return error;
    await sleep(POLL_MS);
  }
}

/**
 * Commits an empty transaction under each of these GTIDs, so that the applier skips the original
 * transactions.
 */
async function skip({ query }: PrivateMysqld, gtids: GtidSet): Promise<void> {
  for (const [uuid, intervals] of gtids) {
    for (const { first, last } of intervals) {
      for (let number = first; number <= last; number += 1) {
        const as = (gtid: string): string => `SET gtid_next = '${gtid}'`;
        await query(`${as(`${uuid}:${number}`)}; BEGIN; COMMIT; ${as('AUTOMATIC')}`);
      }
    }
  }
}
