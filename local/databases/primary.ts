import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { Problem } from '../../common/problem.ts';
import { memberFolder } from '../../servers/mysql/files.ts';
import { requireStatus } from '../commands/running.ts';
import { readSecrets } from '../stack/data-folder.ts';
import { pathsIn } from '../stack/layout.ts';
import { addressOf, type Address } from './address.ts';

/** Runs one statement. @returns its rows, if it has any */
export type Query = <Row>(sql: string, values?: readonly string[]) => Promise<readonly Row[]>;

/** Bounds an attempt on a primary that is frozen or has no replica to acknowledge a commit. */
const ATTEMPT_MS = 15_000;
const RETRY_FOR_MS = 60_000;
const PAUSE_MS = 500;

/** Shutdown, lock wait timeout, read-only (twice), interrupted, offline mode, killed, closed. */
const TRANSIENT = new Set([1053, 1205, 1290, 1836, 1317, 3032, 3169, 4031]);

/** The lock keeps concurrent commands from overwriting each other's passwords. */
const READY = `SELECT @@global.read_only = 0 AND GET_LOCK('holdfast.database', 10) AS ready`;

/** The member cannot take the work now. */
class NotReady extends Error {}

/** The driver's error is not kept as a cause, because it holds the statement with its password. */
function translated(error: unknown, operation: string): Error {
  const { errno = 0, sqlState, message } = error as Error & { errno?: number; sqlState?: string };
  if (sqlState === undefined || TRANSIENT.has(errno)) return new NotReady(message);
  return new Problem(
    `${operation} failed with MySQL error ${errno}: ${message}. Fix the cause, then run the ` +
      'command again.',
    { code: 'DATABASE_COMMAND_FAILED' },
  );
}

async function attempt<T>(
  dataDir: string,
  operation: string,
  work: (query: Query, address: Address) => Promise<T>,
): Promise<T> {
  const status = await requireStatus(dataDir);
  const primary = status.operator?.primary ?? undefined;
  const address = addressOf(status);
  if (primary === undefined || address === undefined)
    throw new NotReady('no member is the primary');
  const paths = pathsIn(dataDir);
  const { socket: socketPath } = memberFolder(paths.process(primary));
  const { root: password } = readSecrets(paths.secrets).mysql;
  const fail = (error: unknown): never => {
    throw translated(error, operation);
  };
  const stream = connect({ path: socketPath, signal: AbortSignal.timeout(ATTEMPT_MS) });
  try {
    // Without SET ROLE ALL, MySQL itself keeps root from changing the accounts of a failover.
    const login = { stream, socketPath, user: 'root', password };
    const connection = await createConnection(login).catch(fail);
    connection.on('error', () => undefined);
    const query: Query = async <Row>(sql: string, values: readonly string[] = []) => {
      const [rows] = await connection.query<RowDataPacket[]>(sql, [...values]).catch(fail);
      return Array.isArray(rows) ? (rows as Row[]) : [];
    };
    await query('SET autocommit = ON, sql_select_limit = 18446744073709551615');
    const [row] = await query<{ ready: number | null }>(READY);
    if (row?.ready !== 1)
      throw new NotReady(`${primary} is read-only, or busy with another database command`);
    return await work(query, address);
  } finally {
    stream.destroy();
  }
}

/**
 * Runs `work` as root on the writable primary, and again from its start after a failover.
 * @param operation such as `Creating the database shop`
 * @throws NotRunningError or Problem
 */
export async function onPrimary<T>(
  dataDir: string,
  operation: string,
  work: (query: Query, address: Address) => Promise<T>,
): Promise<T> {
  const endMs = performance.now() + RETRY_FOR_MS;
  for (;;) {
    try {
      return await attempt(dataDir, operation, work);
    } catch (cause) {
      if (!(cause instanceof NotReady)) throw cause;
      if (performance.now() >= endMs) {
        throw new Problem(
          `${operation} did not finish within ${RETRY_FOR_MS / 1000} s: ${cause.message}. ` +
            'Check npx holdfast status, then run the command again.',
          { code: 'NO_PRIMARY', cause },
        );
      }
    }
    await sleep(PAUSE_MS);
  }
}
