import type { MemberAddress } from '../../common/mysql/members.ts';
import { OPERATOR_DATABASE } from '../../common/names.ts';
import type { Access } from '../mysql/poller.ts';
import type { AdminSession, Row } from '../mysql/session.ts';

const CONNECT_MS = 2000;
const STATEMENT_MS = 5000;

/**
 * How long each session may be idle, in seconds. If the operator freezes, mysqld then ends the
 * session, and with it the session's snapshot or locks.
 */
const IDLE_SECONDS = {
  /** Holds the snapshot, and reads the rows. */
  reader: 60,
  /** Commits the marker on the primary, and holds it back on a replica: see `align.ts`. */
  marker: 2,
  /** Looks for statements that wait for the others, and ends the reader's. */
  watcher: 10,
} as const;

type Purpose = keyof typeof IDLE_SECONDS;

/** The sessions of one round of comparisons on one member. Each is opened on first use. */
export class MemberSessions {
  readonly name: string;
  readonly #member: MemberAddress;
  readonly #access: Access;
  readonly #signal: AbortSignal;
  readonly #sessions = new Map<Purpose, Promise<AdminSession>>();

  /** @param signal refuses all further statements */
  constructor(access: Access, member: MemberAddress, signal: AbortSignal) {
    this.name = member.name;
    this.#member = member;
    this.#access = access;
    this.#signal = signal;
  }

  /** Sends statements in one packet. @returns the rows of all their results */
  async query(purpose: Purpose, sql: string, deadlineMs = STATEMENT_MS): Promise<readonly Row[]> {
    const session = await this.#session(purpose);
    this.#signal.throwIfAborted();
    // The leading DO keeps the session from preparing the text, and makes the result a list.
    const results: readonly unknown[] = await session.query(`DO 0; ${sql}`, deadlineMs);
    return results.filter((result) => Array.isArray(result)).flat() as Row[];
  }

  /** Like {@link query}, for statements that return one row each. @returns all their columns */
  async values(purpose: Purpose, sql: string): Promise<Row> {
    return Object.assign({}, ...(await this.query(purpose, sql))) as Row;
  }

  async idOf(purpose: Purpose): Promise<number> {
    return (await this.#session(purpose)).id;
  }

  async ping(purpose: Purpose): Promise<void> {
    (await this.#sessions.get(purpose))?.ping();
  }

  /** Ends one session, which releases its locks. */
  async end(purpose: Purpose): Promise<void> {
    const session = this.#sessions.get(purpose);
    this.#sessions.delete(purpose);
    (await session?.catch(() => undefined))?.end();
  }

  /** Ends all sessions. A scan would outlive its connection, so it is killed. Never rejects. */
  async close(): Promise<void> {
    const [reader, watcher] = await Promise.all(
      (['reader', 'watcher'] as const).map(async (purpose) =>
        this.#sessions.get(purpose)?.catch(() => undefined),
      ),
    );
    const isRunning = reader?.alive === true;
    await Promise.all([this.end('marker'), this.end('reader')]);
    if (isRunning)
      await watcher
        ?.query(`KILL ${reader.gatewayId ?? reader.id}`, CONNECT_MS)
        .catch(() => undefined);
    await this.end('watcher');
  }

  #session(purpose: Purpose): Promise<AdminSession> {
    this.#signal.throwIfAborted();
    return this.#sessions.getOrInsertComputed(purpose, () => this.#open(purpose));
  }

  async #open(purpose: Purpose): Promise<AdminSession> {
    const { open, login } = this.#access;
    const options = { member: this.#member, login, deadlineMs: CONNECT_MS };
    const session = await open({ ...options, via: 'admin', multipleStatements: true });
    try {
      // The default database tells the digests of these table scans from an application's.
      await session.query(`USE ${OPERATOR_DATABASE}`, STATEMENT_MS);
      await session.query(
        `SET wait_timeout = ${IDLE_SECONDS[purpose]}, lock_wait_timeout = 1,
          completion_type = NO_CHAIN, sql_mode = 'ALLOW_INVALID_DATES'`,
        STATEMENT_MS,
      );
    } catch (error) {
      session.end();
      throw error;
    }
    return session;
  }
}
