import { randomUUID } from 'node:crypto';
import type { MemberAddress } from '../../common/mysql/members.ts';
import { MEMBER_LOCK } from '../../common/names.ts';
import type { Clock, Platform } from '../ports.ts';
import type { Login, OpenSession, Row, AdminSession } from './session.ts';

/**
 * The wait_timeout of the lock's session. mysqld closes an idle session after this long, so a
 * frozen operator loses its locks.
 */
const IDLE_SECONDS = 20;
/** Interval between keepalive statements on an idle session, ms. */
const KEEP_ALIVE_MS = 5000;
const CONNECT_MS = 1000;
/**
 * A statement whose timeout exceeds this many milliseconds counts as long-running, like CLONE.
 * While such a statement runs, the session rejects all others.
 */
const LONG_MS = 60_000;
/** How long to wait for a killed session to release its lock, and the retry interval, ms. */
const ENDED_MS = 500;
const ENDED_POLL_MS = 10;

/** This operator does not hold the locks that a statement needs. */
export class NotLeadingError extends Error {
  override name = 'NotLeadingError';
}

/**
 * Takes the member's lock, and a second lock with a random name. The second lock identifies this
 * session even if mysqld restarts and reuses connection IDs.
 */
const TAKE = 'SELECT GET_LOCK(?, 0) AS got, GET_LOCK(?, 0) AS marked';
const HOLDERS = 'SELECT IS_USED_LOCK(?) AS id, IS_USED_LOCK(?) AS marked';

/** The dependencies of the members' locks. */
export interface LockAccess {
  readonly login: Login;
  readonly open: OpenSession;
  readonly clock: Clock;
  readonly platform: Pick<Platform, 'mayTakeLocks' | 'yields'>;
}

/**
 * The operator's leader election lock (GET_LOCK) on one member, with the session that holds it. All
 * statements that change the member run in that session.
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
  /** The number of statements in flight. `#long` counts the long-running ones among them. */
  #running = 0;
  #long = 0;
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

  /**
   * Whether the session is running a CLONE. Other statements are rejected until the CLONE finishes.
   */
  get occupied(): boolean {
    return this.#long > 0;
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
    const holder = await session
      ?.query('SELECT IS_USED_LOCK(?) AS id', CONNECT_MS, [MEMBER_LOCK])
      .catch(() => undefined);
    const id = Number(holder?.[0]?.['id'] ?? 0);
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
   * @throws NotLeadingError if the lock is not held
   * @throws DeadlineError on a timeout, which also closes the session and releases the lock
   */
  async run(
    sql: string,
    deadlineMs: number,
    values: readonly unknown[] = [],
  ): Promise<readonly Row[]> {
    const session = this.#session;
    const { name } = this.member;
    if (session?.alive !== true)
      throw new NotLeadingError(`this operator does not hold the lock of ${name}`);
    // Reject the statement while a CLONE runs. The statement would queue behind the CLONE and time
    // out, and a timeout kills the session along with its CLONE.
    if (this.occupied) throw new NotLeadingError(`${name} is being re-seeded`);
    const long = Number(deadlineMs > LONG_MS);
    this.#running += 1;
    this.#long += long;
    try {
      return await session.query(sql, deadlineMs, values);
    } catch (error) {
      if (error instanceof Error && error.name === 'DeadlineError') await this.#abandon(session);
      throw error;
    } finally {
      this.#running -= 1;
      this.#long -= long;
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
    await this.run('DO 0', CONNECT_MS).catch(() => undefined);
  }

  /**
   * Kills this operator's own session after a statement hangs. Otherwise, the session would keep
   * the member's lock until the statement ends.
   */
  async #abandon(session: AdminSession): Promise<void> {
    this.release();
    const mark = this.#mark;
    const other = await this.#open().catch(() => undefined);
    const [holders] =
      (await other?.query(HOLDERS, CONNECT_MS, [MEMBER_LOCK, mark]).catch(() => undefined)) ?? [];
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
      await session.query(
        `SET SESSION wait_timeout = ${IDLE_SECONDS}, SESSION lock_wait_timeout = 5`,
        CONNECT_MS,
      );
      const mark = `holdfast.${randomUUID()}`;
      const [row] = await session.query(TAKE, CONNECT_MS, [MEMBER_LOCK, mark]);
      if (row?.['got'] === 1 && session.alive && !this.#closed) {
        this.#session = session;
        this.#mark = mark;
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
