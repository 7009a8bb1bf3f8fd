import { parseGtidSet, type GtidSet } from '../../common/gtid/set.ts';
import { ARCHIVED_VARIABLE, USERS } from '../../common/names.ts';
import type { ClosedLog } from '../decide/purge.ts';
import { errnoOf, type AdminSession } from './session.ts';

/**
 * These statements wait while a commit waits for disk space, and KILL does not end them. A short
 * timeout would leave one more blocked thread behind at each attempt.
 */
const BLOCKED_MS = 600_000;
const QUICK_MS = 5000;
/** Bounds the memory for the files' GTID sets, and the time for which a purge locks the index. */
const MOST_FILES = 16;
const ER_NO_SUCH_THREAD = 1094;

export interface BinaryLog {
  readonly name: string;
  readonly bytes: number;
}

export const bytesOf = (logs: readonly BinaryLog[]): number =>
  logs.reduce((sum, { bytes }) => sum + bytes, 0);

/** Lists a member's binary logs, oldest first. The last one is being written. */
export async function listBinaryLogs(session: AdminSession): Promise<readonly BinaryLog[]> {
  const rows = await session.query('SHOW BINARY LOGS', BLOCKED_MS);
  return rows.map((row) => ({ name: String(row['Log_name']), bytes: Number(row['File_size']) }));
}

/**
 * Reads which transactions the oldest files contain, from the header of each one's successor.
 * @param wantedBytes no further file is read once the files have this size together
 */
export async function readOldest(
  session: AdminSession,
  logs: readonly BinaryLog[],
  wantedBytes: number,
): Promise<readonly ClosedLog[]> {
  const oldest: ClosedLog[] = [];
  for (const [index, log] of logs.entries()) {
    const next = logs[index + 1];
    if (next === undefined || bytesOf(oldest) >= wantedBytes || index >= MOST_FILES) break;
    const events = await session.query('SHOW BINLOG EVENTS IN ? LIMIT 2', BLOCKED_MS, [next.name]);
    const header = events.find((event) => event['Event_type'] === 'Previous_gtids');
    if (header === undefined) break;
    oldest.push({ ...log, through: parseGtidSet(String(header['Info'])) });
  }
  return oldest;
}

/**
 * Purges the first `count` of the listed files. MySQL stops at a file that a client is reading.
 * @returns the files that remain
 */
export async function purgeOldest(
  session: AdminSession,
  logs: readonly BinaryLog[],
  count: number,
): Promise<readonly BinaryLog[]> {
  await session.query('PURGE BINARY LOGS TO ?', BLOCKED_MS, [logs[count]?.name]);
  return listBinaryLogs(session);
}

const VARIABLES = 'performance_schema.user_variables_by_thread';

const READERS = `SELECT PROCESSLIST_ID AS id, (SELECT CAST(VARIABLE_VALUE AS CHAR) FROM ${VARIABLES} v
    WHERE v.THREAD_ID = t.THREAD_ID AND VARIABLE_NAME = 'replica_uuid') AS uuid
  FROM performance_schema.threads t WHERE PROCESSLIST_COMMAND LIKE 'Binlog Dump%'`;

/**
 * Disconnects the clients that stream the member's binary logs. MySQL does not tell which file each
 * one reads. Those that have kept up reconnect and continue.
 * @param spared the `server_uuid` of each replica that stays connected
 */
export async function evictReaders(
  session: AdminSession,
  spared: readonly string[],
): Promise<void> {
  for (const { id, uuid } of await session.query(READERS, QUICK_MS)) {
    if (spared.includes(String(uuid))) continue;
    await session.query('KILL ?', QUICK_MS, [id]).catch((error: unknown) => {
      if (errnoOf(error) !== ER_NO_SUCH_THREAD) throw error;
    });
  }
}

const ARCHIVED = `SELECT VARIABLE_VALUE AS gtids FROM ${VARIABLES}
  JOIN performance_schema.threads USING (THREAD_ID)
  WHERE VARIABLE_NAME = '${ARCHIVED_VARIABLE}' AND PROCESSLIST_USER = '${USERS.service}'
  ORDER BY THREAD_ID DESC LIMIT 1`;

/** The transactions in the backup archive; undefined if the backup process is not connected. */
export async function readArchived(session: AdminSession): Promise<GtidSet | undefined> {
  const [row] = await session.query(ARCHIVED, QUICK_MS);
  return row && parseGtidSet(String(row['gtids']));
}
