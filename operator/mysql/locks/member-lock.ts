import { randomUUID } from 'node:crypto';
import type { MemberAddress } from '../../../common/mysql/members.ts';
import { CLONE_LOCK, MEMBER_LOCK } from '../../../common/names.ts';
import type { Clock, Platform } from '../../ports.ts';
import type { Login, OpenSession, Row, AdminSession } from '../session.ts';

/**
 * The wait_timeout of the lock's session. mysqld closes an idle session after this long, so a
 * frozen operator loses its locks.
 */
const IDLE_SECONDS = 20;
/** Interval between keepalive statements on an idle session, ms. */
const KEEP_ALIVE_MS = 5000;
const CONNECT_MS = 1000;
/** How long to wait for a killed session to release its lock, and the retry interval, ms. */
const ENDED_MS = 500;
const ENDED_POLL_MS = 10;

/** This operator does not hold the locks that a statement needs. */
export class NotLeadingError extends Error {
  override name = 'NotLeadingError';
}

/**
 * Takes the member's lock, and a second lock with a random name. The second lock identifies this
 * session even if mysqld restarts and reuses connection IDs. Then checks for a CLONE, which
 * only an earlier holder of the member's lock can have prepared.
 */
const TAKE = `SELECT GET_LOCK(?, 0) AS got, GET_LOCK(?, 0) AS marked, IS_USED_LOCK('${CLONE_LOCK}') AS cloner`;
export const TAKE_CLONE_LOCK = `DO GET_LOCK('${CLONE_LOCK}', 0)`;
export const RELEASE_CLONE_LOCK = `DO RELEASE_LOCK('${CLONE_LOCK}')`;
export const CLONER = `SELECT IS_USED_LOCK('${CLONE_LOCK}') AS cloner`;
const SESSION_TIMEOUTS = `SET SESSION wait_timeout = ${IDLE_SECONDS}, SESSION lock_wait_timeout = 5`;
/**
 * A session that waits for the event scheduler must not be killed. KILL does not end that wait, and
 * can deadlock mysqld for good: it locks the session, and then waits for the scheduler's mutex.
 */
const HOLDERS = `SELECT IS_USED_LOCK(?) AS id, IS_USED_LOCK(?) AS marked,
  EXISTS (SELECT 1 FROM performance_schema.threads
    WHERE PROCESSLIST_STATE = 'Waiting for the scheduler to stop'
      AND PROCESSLIST_ID = IS_USED_LOCK('${MEMBER_LOCK}')) AS mustSurvive`;

/** Reads who holds the member's lock and the lock `mark`; undefined if no KILL may follow. */
async function killableHolder(
  session: AdminSession | undefined,
  mark: string,
): Promise<Row | undefined> {
  const [row] =
    (await session?.query(HOLDERS, CONNECT_MS, [MEMBER_LOCK, mark]).catch(() => undefined)) ?? [];
  return Number(row?.['mustSurvive']) === 1 ? undefined : row;
}

/** The dependencies of the members' locks. */
export interface LockAccess {
  readonly login: Login;
  readonly open: OpenSession;
  readonly clock: Clock;
  readonly platform: Pick<Platform, 'mayTakeLocks' | 'yields'>;
}

/**
 * The operator's leader election lock (GET_LOCK) on one member, with the session that holds it. All
 * statements that change the member run in that session, except CLONE: see {@link openForClone}.
 */
export class MemberLock {
  readonly member: MemberAddress;
  readonly #access: LockAccess;
  readonly #lost: () => void;
  /** The session that holds the lock. */
  #session: AdminSession | undefined;
  #taking: Promise<boolean> | undefined;
  /** A separate session for checking whether the lock is free. */
  #asker: AdminSession | undefined;
  #asking: Promise<boolean> | undefined;
  #closed = false;
  /** The number of statements in flight. */
  #running = 0;
  /** The connection ID of the session that held the clone lock at the last check; 0 for none. */
  #cloner = 0;
  #usedAt = 0;
  /**
   * The random name of a second lock that the session takes. This name identifies the session even
   * if mysqld reuses connection IDs.
   */
  #mark = '';

  /** @param lost called when a lock that was held is gone, for whatever reason */
  constructor(member: MemberAddress, access: LockAccess, lost: () => void) {
    this.member = member;
    this.#access = access;
    this.#lost = lost;
  }

  get held(): boolean {
    return this.#session?.alive === true;
  }

  /** Whether a CLONE is replacing the member's data, whichever operator has started it. */
  get isCloning(): boolean {
    return this.held && this.#cloner > 0;
  }

  /** Takes the lock if it is free. Never rejects. */
  take(): Promise<boolean> {
    if (this.held) return Promise.resolve(true);
    this.#taking ??= this.#take()
      .catch(() => false)
      .finally(() => (this.#taking = undefined));
    return this.#taking;
  }

  /** Whether no operator holds the lock; false if the member does not respond. Never rejects. */
  free(): Promise<boolean> {
    this.#asking ??= this.#ask()
      .catch(() => false)
      .finally(() => (this.#asking = undefined));
    return this.#asking;
  }

  /**
   * Takes the member's leader election lock from another operator, by killing that operator's MySQL
   * session. Call this only if `Platform.mayTakeLocks` allows it. Never rejects.
   * KILL would not free the lock of a session that is waiting in a commit. For that reason,
   * operators never commit in the session that holds the lock.
   */
  async takeFromOther(): Promise<boolean> {
    const session = await this.#open().catch(() => undefined);
    const id = Number((await killableHolder(session, MEMBER_LOCK))?.['id'] ?? 0);
    if (id > 0 && id !== this.#session?.id) {
      await session?.query(`KILL ${id}`, CONNECT_MS).catch(() => undefined);
    }
    session?.end();
    const until = this.#access.clock.now() + ENDED_MS;
    while (!(await this.take())) {
      if (session === undefined || this.#access.clock.now() > until) return false;
      await this.#access.clock.sleep(ENDED_POLL_MS);
    }
    return true;
  }

  /** Releases the lock permanently. */
  close(): void {
    this.#closed = true;
    this.release();
  }

  /** Releases the lock by closing its session. */
  release(): void {
    this.#session?.end();
    this.#session = undefined;
    if (this.#closed) this.#asker?.end();
  }

  /**
   * Runs a statement in the session that holds the lock.
   * @throws NotLeadingError if the lock is not held, or a CLONE is running
   * @throws DeadlineError on a timeout, which also closes the session and releases the lock
   */
  async run(
    sql: string,
    deadlineMs: number,
    values: readonly unknown[] = [],
  ): Promise<readonly Row[]> {
    if (this.isCloning) throw new NotLeadingError(`${this.member.name} is being re-seeded`);
    return this.#run(sql, deadlineMs, values);
  }

  /**
   * Opens the session for a CLONE, which may take hours. In the lock's session, the CLONE would keep
   * the member's lock from the next operator, which would have to kill it.
   * This session holds the clone lock instead, and takes it while the member's lock is still held.
   * Every later holder of the member's lock therefore sees it, and leaves the member alone.
   * The caller passes the session to {@link endClone}, or ends it to leave the CLONE running.
   * @throws NotLeadingError if the member's lock is not held, or another CLONE is running
   */
  async openForClone(): Promise<AdminSession> {
    const session = await this.#open();
    try {
      await session.query(SESSION_TIMEOUTS, CONNECT_MS);
      await session.query(TAKE_CLONE_LOCK, CONNECT_MS);
      await this.checkClone();
      if (this.#cloner === session.id) return session;
      throw new NotLeadingError(`${this.member.name} is being re-seeded`);
    } catch (error) {
      session.end();
      throw error;
    }
  }

  /** Ends the session of a CLONE that has failed, and accepts statements again. Never rejects. */
  async endClone(session: AdminSession): Promise<void> {
    await session.query(RELEASE_CLONE_LOCK, CONNECT_MS).catch(() => undefined);
    session.end();
    await this.checkClone().catch(() => undefined);
  }

  /**
   * Updates {@link isCloning}.
   * @throws NotLeadingError or DeadlineError, as {@link run} does
   */
  async checkClone(): Promise<void> {
    const [row] = await this.#run(CLONER, CONNECT_MS);
    this.#cloner = Number(row?.['cloner'] ?? 0);
  }

  async #run(
    sql: string,
    deadlineMs: number,
    values: readonly unknown[] = [],
  ): Promise<readonly Row[]> {
    const session = this.#session;
    if (session?.alive !== true)
      throw new NotLeadingError(`this operator does not hold the lock of ${this.member.name}`);
    this.#running += 1;
    try {
      return await session.query(sql, deadlineMs, values);
    } catch (error) {
      if (error instanceof Error && error.name === 'DeadlineError') await this.#abandon(session);
      throw error;
    } finally {
      this.#running -= 1;
      this.#usedAt = this.#access.clock.now();
    }
  }

  /**
   * Waits until the lock's session is lost, or the timeout expires. Used after statements that make
   * mysqld exit.
   */
  async gone(deadlineMs: number): Promise<void> {
    await Promise.race([
      this.#session?.lost,
      new Promise<void>((resolve) => this.#access.clock.after(deadlineMs, resolve)),
    ]);
  }

  /** Whether the session holds the lock, and has been idle for at least KEEP_ALIVE_MS. */
  isIdle(now: number): boolean {
    return this.held && this.#running === 0 && now - this.#usedAt >= KEEP_ALIVE_MS;
  }

  /** Sends a no-op on an idle session, so that mysqld does not close it. */
  async keepAlive(now: number): Promise<void> {
    if (!this.isIdle(now)) return;
    const statement = this.isCloning ? this.checkClone() : this.run('DO 0', CONNECT_MS);
    await statement.catch(() => undefined);
  }

  /**
   * Kills this operator's own session after a statement hangs. Otherwise, the session would keep
   * the member's lock until the statement ends.
   */
  async #abandon(session: AdminSession): Promise<void> {
    this.release();
    const mark = this.#mark;
    const other = await this.#open().catch(() => undefined);
    const holders = await killableHolder(other, mark);
    if (holders?.['id'] === session.id && holders['marked'] === session.id) {
      await other?.query(`KILL ${session.id}`, CONNECT_MS).catch(() => undefined);
    }
    other?.end();
  }

  async #ask(): Promise<boolean> {
    if (this.#asker?.alive !== true) this.#asker = await this.#open();
    try {
      const rows = await this.#asker.query('SELECT IS_FREE_LOCK(?) AS free', CONNECT_MS, [
        MEMBER_LOCK,
      ]);
      return rows[0]?.['free'] === 1;
    } catch (error) {
      this.#asker.end();
      throw error;
    }
  }

  async #take(): Promise<boolean> {
    const session = await this.#open();
    try {
      await session.query(SESSION_TIMEOUTS, CONNECT_MS);
      const mark = `holdfast.${randomUUID()}`;
      const [row] = await session.query(TAKE, CONNECT_MS, [MEMBER_LOCK, mark]);
      if (row?.['got'] === 1 && session.alive && !this.#closed) {
        this.#session = session;
        this.#mark = mark;
        this.#cloner = Number(row['cloner'] ?? 0);
        this.#usedAt = this.#access.clock.now();
        void session.lost.then(this.#lost);
        return true;
      }
    } catch {
      // Ignore the error, which usually means that mysqld is stopping. The operator's control loop
      // will try to take the lock again.
    }
    session.end();
    return false;
  }

  #open(): Promise<AdminSession> {
    const { open, login } = this.#access;
    return open({ member: this.member, login, via: 'admin', deadlineMs: CONNECT_MS });
  }
}
