import { quorum, type MemberAddress } from '../../../common/mysql/members.ts';
import { MemberLock, NotLeadingError, type LockAccess } from './member-lock.ts';

/**
 * The operator requests its lock on all members at once. Once it knows whether it has a quorum, it
 * waits this much longer for the remaining responses, ms. The wait is short, so that a dead member
 * does not delay the operator.
 */
const GRACE_MS = 30;
/**
 * How long an operator without the Kubernetes Lease waits before taking free locks, ms. The delay
 * lets the Lease holder take the locks first.
 */
const YIELD_MS = 400;

/**
 * Leader election among operators. Each member has one MySQL named lock, and the active operator
 * holds a quorum of these locks. Any two quorums share a member, so two operators are never active
 * at once. A standby operator waits until a whole quorum of locks is free. If the standby took each
 * lock as it became free, it could gradually displace a working operator.
 */
export class Locks {
  readonly all: readonly MemberLock[];
  readonly #access: LockAccess;
  readonly #quorum: number;
  #needed: number;
  #term = 0;
  #maintaining: Promise<void> | undefined;
  #forcing = false;
  #freeSince: number | undefined;

  constructor(members: readonly MemberAddress[], access: LockAccess) {
    this.#access = access;
    this.#quorum = quorum(members.length);
    this.#needed = this.#quorum;
    this.all = members.map((member) => new MemberLock(member, access, () => this.#countLoss()));
  }

  /**
   * Increases whenever this operator loses its locks. Work from an earlier term must not continue,
   * even if the locks are reacquired, because another operator may have acted in between.
   */
  get term(): number {
    return this.#term;
  }

  /** Whether this is the active operator: it holds the locks of enough members to act. */
  get leads(): boolean {
    return this.all.filter(({ held }) => held).length >= this.#needed;
  }

  /** Whether another operator had the locks, or the members were down, at the last check. */
  get areTaken(): boolean {
    return !this.leads && this.#freeSince === undefined;
  }

  /**
   * The lock of a member.
   * @throws NotLeadingError when this operator may not act
   */
  of(name: string): MemberLock {
    if (!this.leads)
      throw new NotLeadingError(
        `this operator holds the locks of fewer than ${this.#needed} members`,
      );
    const lock = this.all.find(({ member }) => member.name === name);
    if (lock === undefined) throw new NotLeadingError(`there is no member ${name}`);
    return lock;
  }

  /** Whether {@link maintain} has anything to do. */
  get needCare(): boolean {
    const now = this.#access.clock.now();
    return this.all.some((lock) => !lock.held || lock.isIdle(now));
  }

  /**
   * Acquires the member locks that this operator lacks, and keeps the locks' idle sessions alive.
   * If the operator holds fewer locks than a quorum, releases them all. Never rejects.
   */
  maintain(): Promise<void> {
    if (this.#forcing) return Promise.resolve();
    this.#maintaining ??= this.#maintain().finally(() => (this.#maintaining = undefined));
    return this.#maintaining;
  }

  async #maintain(): Promise<void> {
    const { clock, platform } = this.#access;
    if (this.all.some((lock) => lock.isIdle(clock.now()))) {
      await this.#each((lock) => lock.keepAlive(clock.now()).then(() => true));
    }
    if (!this.leads) {
      const areFree = (await this.#countFree()) >= this.#needed;
      const mayTake = areFree ? this.#isMyTurn(clock.now()) : await platform.mayTakeLocks();
      if (!mayTake) return this.release();
      if (!areFree) await this.#each((lock) => lock.takeFromOther());
    }
    if (this.all.some(({ held }) => !held)) await this.#each((lock) => lock.take());
    if (this.all.filter(({ held }) => held).length >= this.#quorum) this.#needed = this.#quorum;
    if (!this.leads) this.release();
  }

  /**
   * Lets this operator act with fewer locks than a quorum, until it has a quorum again. Only for a
   * failover in which an administrator has accepted data loss.
   * @throws NotLeadingError when no lock can be taken
   */
  async force(): Promise<void> {
    this.#forcing = true;
    try {
      // Wait for a running maintain(), which would otherwise release the locks that are taken here.
      await this.#maintaining;
      await Promise.all(this.all.map((lock) => lock.take()));
    } finally {
      this.#forcing = false;
    }
    const held = this.all.filter((lock) => lock.held).length;
    if (held === 0) {
      throw new NotLeadingError(
        'cannot acquire the leader election locks in MySQL: no member is reachable, or another operator is active',
      );
    }
    this.#needed = Math.min(held, this.#quorum);
  }

  /** Releases all locks permanently. */
  close(): void {
    for (const lock of this.all) lock.close();
  }

  /** Releases all locks. They can be taken again. */
  release(): void {
    for (const lock of this.all) lock.release();
  }

  #countLoss(): void {
    if (!this.leads) this.#term += 1;
  }

  /** Whether free locks may be taken now: the operator with the lease goes first. */
  #isMyTurn(now: number): boolean {
    this.#freeSince ??= now;
    return !this.#access.platform.yields() || now - this.#freeSince >= YIELD_MS;
  }

  async #countFree(): Promise<number> {
    const free = await this.#each(async (lock) => lock.held || lock.free());
    if (free < this.#needed) this.#freeSince = undefined;
    return free;
  }

  /**
   * Runs `work` on all locks concurrently. Waits until a quorum has succeeded or can no longer
   * succeed, plus a short grace period.
   * @returns the number of successes
   */
  async #each(work: (lock: MemberLock) => Promise<boolean>): Promise<number> {
    const { clock } = this.#access;
    const certain = Promise.withResolvers<void>();
    const done = { yes: 0, no: 0 };
    const count = (worked: boolean): void => {
      done[worked ? 'yes' : 'no'] += 1;
      if (done.yes >= this.#quorum || done.no > this.all.length - this.#quorum) certain.resolve();
    };
    const all = Promise.all(this.all.map((lock) => work(lock).then(count, () => count(false))));
    await Promise.race([all, certain.promise.then(() => clock.sleep(GRACE_MS))]);
    return done.yes;
  }
}
