import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { Problem } from '../../../common/errors/problem.ts';
import { NO_TLS } from '../../../common/mysql-client/connections/encryption.ts';
import type { DriverError } from '../../../common/mysql-client/errors.ts';
import { RETRYABLE, UNAVAILABLE_ERRORS } from '../../../common/mysql/retryable-errors.ts';
import type { Credentials, CredentialStore, Address, Databases } from './adapter.ts';

/** Runs one statement. @returns its rows, if it has any */
export type Query = <Row>(sql: string, values?: readonly string[]) => Promise<readonly Row[]>;

/**
 * A session on the writable primary. It holds the named lock that serializes holdfast's changes to
 * databases and accounts.
 */
export interface Primary {
  readonly query: Query;
  readonly address: Address;
  /** Whether the members have TLS. */
  readonly hasTls: boolean;
  readonly read: (key: string) => Promise<Credentials | undefined>;
  readonly store: (credentials: Credentials) => Promise<void>;
  readonly readSupplied?: CredentialStore['readSupplied'];
}

/**
 * Timeout for one attempt, in case the primary is frozen or has no replica to acknowledge a commit.
 */
const ATTEMPT_MS = 25_000;
const RETRY_FOR_MS = 60_000;
const PAUSE_MS = 500;

const TRANSIENT = new Set<number>([...UNAVAILABLE_ERRORS, RETRYABLE.lockWaitTimeout]);

/** The session settings that all statements here rely on. */
export const SETUP = `SET autocommit = ON, sql_mode = 'STRICT_TRANS_TABLES',
  sql_select_limit = 18446744073709551615, time_zone = '+00:00'`;
const LOCK = "SELECT GET_LOCK('holdfast.database', 10) AS ok";

/**
 * Checks that the member is still writable. This query runs after each statement, because demoting
 * a primary does not disconnect the operator's account. The session could then get an OK for a
 * commit that no replica has. Every demotion begins by setting offline_mode, so this query detects
 * that case.
 */
const IS_OPEN = 'SELECT @@global.read_only = 0 AND @@global.offline_mode = 0 AS ok';

/** A retryable failure: the member cannot run the operation right now. */
class NotReady extends Error {}

/**
 * Converts a driver error. The original error is not attached as `cause`, because its SQL text can
 * contain a password.
 */
function translated(error: unknown, operation: string): Error {
  const { errno = 0, code, sqlState, message } = error as DriverError;
  if (code === NO_TLS)
    return new Problem(
      `${operation} failed: the primary offers no TLS, so no password was sent. Check who responds at its address.`,
      { code: 'DATABASE_COMMAND_FAILED' },
    );
  if (sqlState === undefined || TRANSIENT.has(errno)) return new NotReady(message);
  return new Problem(
    `${operation} failed with MySQL error ${errno}: ${message}. Fix the cause, then run the ` +
      'command again.',
    { code: 'DATABASE_COMMAND_FAILED' },
  );
}

async function attempt<T>(
  adapter: Databases,
  operation: string,
  work: (primary: Primary) => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const access = await adapter.primary();
  if (access === undefined) throw new NotReady('no member is the primary');
  const { address, login } = access;
  const fail = (error: unknown): never => {
    throw translated(error, operation);
  };
  const stream = access.connect(signal);
  const timer = setTimeout(() => stream.destroy(new Error('no response')), ATTEMPT_MS);
  try {
    const connection = await createConnection({ ...login, stream }).catch(fail);
    connection.on('error', () => undefined);
    const send: Query = async <Row>(sql: string, values: readonly string[] = []) => {
      const [rows] = await connection.query<RowDataPacket[]>(sql, [...values]).catch(fail);
      return Array.isArray(rows) ? (rows as Row[]) : [];
    };
    const expect = async (sql: string, otherwise: string): Promise<void> => {
      const [row] = await send<{ ok: number | null }>(sql);
      if (row?.ok !== 1) throw new NotReady(otherwise);
    };
    const confirmed = async <R>(step: Promise<R>): Promise<R> => {
      const result = await step;
      await expect(IS_OPEN, 'the primary is read-only');
      return result;
    };
    await send(SETUP);
    await confirmed(expect(LOCK, 'another database command is running'));
    return await work({
      address,
      hasTls: login.ssl !== undefined,
      query: (sql, values) => confirmed(send(sql, values)),
      read: adapter.store.read,
      readSupplied: adapter.store.readSupplied,
      // After storing the credentials, check that the MySQL session is still alive. A lost session
      // no longer holds the named lock that keeps other commands from changing the password. The
      // operation is then retried, so that MySQL and the store end up with the same password.
      store: (credentials) => confirmed(adapter.store.write(credentials, address)),
    });
  } finally {
    clearTimeout(timer);
    stream.destroy();
  }
}

/**
 * Runs `work` on the writable primary, and retries it from the start after a failover.
 * @param operation a description for errors, such as `Creating the database shop`
 * @throws Problem, or the signal's reason
 */
export const onPrimary = <T>(
  adapter: Databases,
  operation: string,
  work: (primary: Primary) => Promise<T>,
  signal: AbortSignal = new AbortController().signal,
): Promise<T> => retried(operation, () => attempt(adapter, operation, work, signal), signal);

/**
 * Like {@link onPrimary}, but holds the locks of all shards, taken in a fixed order to prevent
 * deadlock.
 */
export function onPrimaries<T>(
  adapters: readonly Databases[],
  operation: string,
  work: (primaries: readonly Primary[]) => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const withRest = (primaries: readonly Primary[]): Promise<T> => {
    const adapter = adapters[primaries.length];
    if (adapter === undefined) return work(primaries);
    return attempt(adapter, operation, (primary) => withRest([...primaries, primary]), signal);
  };
  return retried(operation, () => withRest([]), signal);
}

async function retried<T>(
  operation: string,
  once: () => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const endMs = performance.now() + RETRY_FOR_MS;
  for (;;) {
    try {
      return await once();
    } catch (cause) {
      signal.throwIfAborted();
      if (!(cause instanceof NotReady)) throw cause;
      if (performance.now() >= endMs) {
        throw new Problem(
          `${operation} did not finish within ${RETRY_FOR_MS / 1000} s: ${cause.message}. ` +
            'Check npx holdfast status, then run the command again.',
          { code: 'NO_PRIMARY', cause },
        );
      }
    }
    await sleep(PAUSE_MS, undefined, { signal });
  }
}
