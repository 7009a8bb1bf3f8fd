import { quorum, type MemberAddress } from '../../common/mysql/members.ts';
import { MemberLock, NotLeadingError, type LockAccess } from './member-lock.ts';

/** How long the others get once the outcome is certain, ms: a dead member must hold up nothing. */
const GRACE_MS = 30;
/** How long an operator without the lease leaves free locks to the one that has it, ms. */
const YIELD_MS = 400;

/**
 * Decides which operator acts: the one that holds the locks of N − A members. Any two such sets
 * share a member, so two operators never act at the same time. The other one stands by until
 * enough locks are free, so that it does not take them away one by one.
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
   * Changes whenever this operator loses its locks. What was begun in an earlier term must not go
   * on, even if the locks are held again: another operator may have acted in between.
   */
  get term(): number {
    return this.#term;
  }

  /** Whether this operator may act. */
  get leads(): boolean {
    return this.all.filter(({ held }) => held).length >= this.#needed;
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

  /** Takes missing locks, and keeps idle ones. Gives back a minority. Never rejects. */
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
   * Lets this operator act with fewer than N − A locks, until it has enough again: only for a
   * person who accepts that writes may be lost.
   * @throws NotLeadingError when no lock can be taken
   */
  async force(): Promise<void> {
    this.#forcing = true;
    try {
      // A round that is under way would give back at its end what is taken here.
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

  /** Gives all locks back for good. */
  close(): void {
    for (const lock of this.all) lock.close();
  }

  /** Gives all locks back. */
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
   * Does something with each lock. Waits until it has worked with enough of them, or cannot any
   * more, and a moment longer.
   * @returns with how many it has worked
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
