import { randomUUID } from 'node:crypto';
import type { MemberAddress } from '../../common/mysql/members.ts';
import { MEMBER_LOCK } from '../../common/names.ts';
import type { Clock, Platform } from '../ports.ts';
import type { Login, OpenSession, Row, AdminSession } from './session.ts';

/**
 * mysqld ends a lock's session that sends nothing for so long, s. So an operator that
 * stands still loses its locks.
 */
const IDLE_SECONDS = 20;
/** How often an idle session sends something, ms. */
const KEEP_ALIVE_MS = 5000;
const CONNECT_MS = 1000;
/** A statement with a longer deadline keeps its session busy, ms. */
const LONG_MS = 60_000;
/** How long a session that was ended may keep its lock, and the pause between two attempts, ms. */
const ENDED_MS = 500;
const ENDED_LOOK_MS = 10;

/** This operator does not hold the locks that a statement needs. */
export class NotLeadingError extends Error {
  override name = 'NotLeadingError';
}

/**
 * Takes the member's lock, and a second one with a random name. A session that holds the random
 * one is this very session, even if mysqld was restarted and gives the same ids again.
 */
const TAKE = 'SELECT GET_LOCK(?, 0) AS got, GET_LOCK(?, 0) AS marked';
const HOLDERS = 'SELECT IS_USED_LOCK(?) AS id, IS_USED_LOCK(?) AS marked';

/** What the locks need. */
export interface LockAccess {
  readonly login: Login;
  readonly open: OpenSession;
  readonly clock: Clock;
  readonly platform: Pick<Platform, 'mayTakeLocks' | 'yields'>;
}

/**
 * One member's lock, with the session that holds it. All statements that change the
 * member run in that session.
 */
export class MemberLock {
  readonly member: MemberAddress;
  readonly #access: LockAccess;
  readonly #lost: () => void;
  /** Holds the lock. */
  #session: AdminSession | undefined;
  #taking: Promise<boolean> | undefined;
  /** Asks whether the lock is free. */
  #asker: AdminSession | undefined;
  #asking: Promise<boolean> | undefined;
  #closed = false;
  /** Statements that run, and those of them that take long. */
  #running = 0;
  #long = 0;
  #usedAt = 0;
  /** Name of the second lock. */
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
   * The session is busy for minutes, with a CLONE. It takes no other statement until that ends.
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

  /**
   * Whether no operator holds the lock; false also when the member does not answer. Never rejects.
   */
  free(): Promise<boolean> {
    this.#asking ??= this.#ask()
      .catch(() => false)
      .finally(() => (this.#asking = undefined));
    return this.#asking;
  }

  /**
   * Ends the session of the operator that holds the lock, and takes it. Allowed only if
   * `Platform.mayTakeLocks` says so. A session that waits in a commit would keep its lock, so no
   * session with a lock ever commits. Never rejects.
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
      await this.#access.clock.sleep(ENDED_LOOK_MS);
    }
    return true;
  }

  /** Gives the lock back for good. */
  close(): void {
    this.#closed = true;
    this.release();
  }

  /** Gives the lock back. */
  release(): void {
    this.#session?.end();
    this.#session = undefined;
    if (this.#closed) this.#asker?.end();
  }

  /**
   * Runs a statement in the session that holds the lock.
   * @throws NotLeadingError without the lock; DeadlineError when the statement hangs: then the
   *   lock is given up with its session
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
    // A statement behind a CLONE would reach its deadline, and end the CLONE with the session.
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
   * Waits until the session that holds the lock is gone, or the deadline is over: for what ends
   * mysqld.
   */
  async gone(deadlineMs: number): Promise<void> {
    await Promise.race([
      this.#session?.lost,
      new Promise<void>((resolve) => this.#access.clock.after(deadlineMs, resolve)),
    ]);
  }

  /** Whether the session has sent nothing for a while. */
  isIdle(now: number): boolean {
    return this.held && this.#running === 0 && now - this.#usedAt >= KEEP_ALIVE_MS;
  }

  /** Sends something in an idle session, so that mysqld keeps it. */
  async keepAlive(now: number): Promise<void> {
    if (!this.isIdle(now)) return;
    await this.run('DO 0', CONNECT_MS).catch(() => undefined);
  }

  /** Ends an own session whose statement hangs: it would keep the lock until then. */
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
      // The member is going away. The next round tries again.
    }
    session.end();
    return false;
  }

  #open(): Promise<AdminSession> {
    const { open, login } = this.#access;
    return open({ member: this.member, login, via: 'admin', deadlineMs: CONNECT_MS });
  }
}
