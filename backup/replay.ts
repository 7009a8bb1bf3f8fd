import { readFileSync, renameSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { BinlogReader, GtidTally, SLICE_BYTES, type Transaction } from '../common/binlog/reader.ts';
import {
  type GtidSet,
  contains,
  count,
  intersection,
  parseGtidSet,
  subtract,
} from '../common/gtid.ts';
import { Problem, saysDiskFull } from '../common/problem.ts';
import type { MemberFolder } from '../servers/mysql/files.ts';
import { type PrivateMysqld, diskFull } from './private-mysqld.ts';

/* Archived binlogs are applied by mysqld itself: they become its relay logs. */

/** Binlogs that end exactly where a restore is to end. */
export interface CutBinlogs {
  readonly paths: readonly string[];
  readonly gtids: GtidSet;
  /** The last transaction that stays, and the first one that does not. */
  readonly last: Transaction | undefined;
  readonly next: Transaction | undefined;
}

/**
 * Cuts binlogs in front of the first transaction that is not wanted, and half transactions off the
 * end of each. Their own order counts: clocks of two primaries may differ.
 * @param paths of files that may be changed
 */
export async function cutBinlogs(
  paths: readonly string[],
  isOver: (transaction: Transaction) => boolean,
): Promise<CutBinlogs> {
  const tally = new GtidTally();
  let last: Transaction | undefined;
  const isFirstUnwanted = (transaction: Transaction): boolean => {
    if (isOver(transaction)) return true;
    tally.add(transaction);
    last = transaction;
    return false;
  };
  for (const [index, path] of paths.entries()) {
    const reader = new BinlogReader(path);
    do {
      await nextTurn();
      const next = reader.read(SLICE_BYTES).find(isFirstUnwanted);
      if (next !== undefined) {
        truncateSync(path, next.from);
        return { paths: paths.slice(0, index + 1), gtids: tally.set, last, next };
      }
    } while (reader.hasMore);
    truncateSync(path, reader.whole);
  }
  return { paths, gtids: tally.set, last, next: undefined };
}

/** What {@link replay} needs. */
export interface Replay {
  readonly server: PrivateMysqld;
  readonly directory: MemberFolder;
  /** They are moved, and gone when it is done. */
  readonly binlogs: CutBinlogs;
  /** Transactions to skip. */
  readonly undone: GtidSet;
  /** Told what is done. */
  readonly report: (text: string) => void;
  readonly signal: AbortSignal;
}

const LOOK_EVERY_MS = 100;

const relayLog = (index: number): string => `archived.${String(index + 1).padStart(6, '0')}`;

const CREATE_CHANNEL = "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'archive.invalid'";
const FROM = `CHANGE REPLICATION SOURCE TO RELAY_LOG_FILE = '${relayLog(0)}', RELAY_LOG_POS = 4`;

/** The transactions that a server has executed. */
export async function executedOn({ query }: PrivateMysqld): Promise<GtidSet> {
  const [row] = await query('SELECT @@global.gtid_executed AS executed');
  return parseGtidSet(String(row?.['executed']));
}

/**
 * Applies binlogs. Transactions that the data has already are skipped.
 * @returns everything that it has then
 * @throws Problem when one cannot be applied
 */
export async function replay(task: Replay): Promise<GtidSet> {
  const { server, directory, undone } = task;
  const { paths, gtids } = task.binlogs;
  await server.query('STOP REPLICA; RESET REPLICA ALL');
  await skip(server, intersection(gtids, undone));
  if (gtids.size > 0) {
    // Before the files are in place: mysqld scans the relay logs of a new channel, and silently
    // truncates them where an XA transaction id is used a second time.
    await server.query(CREATE_CHANNEL);
    for (const [index, path] of paths.entries()) {
      renameSync(path, join(directory.data, relayLog(index)));
    }
    // mysqld's own relay log stays the last one.
    const index = join(directory.data, 'relay.index');
    const archived = paths.map((_, at) => `./${relayLog(at)}\n`).join('');
    writeFileSync(index, `${archived}${readFileSync(index, 'utf8')}`);
    // Makes mysqld read the index again.
    await server.query('FLUSH RELAY LOGS');
    await server.query(FROM);
    await server.query('START REPLICA SQL_THREAD');
    await applied(task);
    await server.query('STOP REPLICA; RESET REPLICA ALL');
  }
  return executedOn(server);
}

const APPLIER = 'performance_schema.replication_applier_status_by';
const lastErrorOf = (threads: 'worker' | 'coordinator'): string =>
  `(SELECT MAX(LAST_ERROR_MESSAGE) FROM ${APPLIER}_${threads} WHERE LAST_ERROR_NUMBER > 0)`;
const ERROR = `SELECT COALESCE(${lastErrorOf('worker')}, ${lastErrorOf('coordinator')}) AS error`;

async function applied({ server, directory, binlogs, report, signal }: Replay): Promise<void> {
  for (;;) {
    signal.throwIfAborted();
    const executed = await executedOn(server);
    if (contains(executed, binlogs.gtids)) return;
    report(
      `applying binary logs: ${count(subtract(binlogs.gtids, executed))} transactions ` +
        'remaining',
    );
    const error: unknown = (await server.query(ERROR))[0]?.['error'];
    if (typeof error === 'string' && saysDiskFull(error)) throw diskFull(directory);
    if (typeof error === 'string') {
      throw new Problem(`Applying an archived transaction failed: ${error.slice(0, 300)}`, {
        code: 'RESTORE_FAILED',
      });
    }
    await sleep(LOOK_EVERY_MS);
  }
}

/** Commits an empty transaction under each of these GTIDs, so that the real one is skipped. */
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
