import type { MemberPool } from '../../common/mysql-client/connections/connections.ts';
import type { Log } from '../../common/mysql-client/log.ts';
import { ServerError } from '../errors.ts';
import { CHECK_LIMITS } from '../procedures/sessions.ts';
import { readLoad } from './replica-load.ts';
import type { Sample } from './sample.ts';
import { WarmingSession } from './session.ts';

/** The sessions that stay open on a replica. A round uses no more, and one at a time. */
const SESSIONS = 4;
/** The number of reads in a round is adjusted so that it takes about this long. */
const ROUND_MS = 1000;
const ABANDON_MS = 3000;
const FIRST_ROUND_READS = 10;
/** A replica counts as cold for this long after a read from disk. */
const COLD_MS = 10_000;
/** How long an account that was refused, or has resource limits, is left alone. */
const SKIP_MS = 60_000;
const HAS_LIMITS = 'warming would use up its limit of connections or queries';
const QUERY = { deadlineMs: 1000 };

/** Repeats reads on one replica, one at a time, while it has nothing more important to do. */
export class WarmingReplica {
  readonly #pool: MemberPool;
  readonly #log: Log;
  /** By {@link Sample.key}, least recently used first. */
  readonly #sessions = new Map<string, WarmingSession>();
  readonly #skippedAt = new Map<string, number>();
  #waiting: readonly Sample[] = [];
  #capacity = FIRST_ROUND_READS;
  #diskReads: number | undefined;
  #readDiskAt = -Infinity;
  /** Identifies the round in progress. */
  #round: symbol | undefined;

  constructor(pool: MemberPool, log: Log) {
    this.#pool = pool;
    this.#log = log;
  }

  get isCold(): boolean {
    return performance.now() - this.#readDiskAt < COLD_MS;
  }

  /**
   * Repeats as many of the reads as fit into one round. If the last round is still running, they
   * follow it, unless newer ones replace them. Never rejects.
   * @returns the number that succeeded
   */
  async warm(samples: readonly Sample[]): Promise<number> {
    this.#waiting = samples;
    let succeeded = 0;
    while (this.#round === undefined && this.#waiting.length > 0)
      succeeded += await this.#runRound();
    return succeeded;
  }

  /** Closes the sessions, which ends the round in progress. */
  stop(): void {
    for (const session of this.#sessions.values()) session.close();
    this.#sessions.clear();
    [this.#round, this.#capacity, this.#waiting] = [undefined, FIRST_ROUND_READS, []];
  }

  async #runRound(): Promise<number> {
    const samples = this.#waiting;
    this.#waiting = [];
    const round = (this.#round = Symbol());
    const timer = setTimeout(() => this.stop(), ABANDON_MS).unref();
    try {
      return (await this.#isFree()) ? await this.#repeat(samples, round) : 0;
    } catch {
      return 0;
    } finally {
      clearTimeout(timer);
      if (this.#round === round) this.#round = undefined;
    }
  }

  async #isFree(): Promise<boolean> {
    const { isBusy, diskReads } = await readLoad(this.#pool);
    if (diskReads !== (this.#diskReads ?? diskReads)) this.#readDiskAt = performance.now();
    this.#diskReads = diskReads;
    return !isBusy;
  }

  async #repeat(all: readonly Sample[], round: symbol): Promise<number> {
    const beganAt = performance.now();
    for (const [key, at] of this.#skippedAt)
      if (beganAt - at > SKIP_MS) this.#skippedAt.delete(key);
    const samples = all.filter(({ key }) => !this.#skippedAt.has(key)).slice(0, this.#capacity);
    let succeeded = 0;
    for (const group of Map.groupBy(samples, ({ key }) => key)
      .values()
      .take(SESSIONS)) {
      if (this.#round !== round) return succeeded;
      const session = group[0] && (await this.#sessionFor(group[0], round));
      succeeded += (await session?.repeat(group)) ?? 0;
    }
    const fitting = Math.ceil((samples.length * ROUND_MS) / (performance.now() - beganAt));
    if (samples.length > 0) this.#capacity = Math.min(fitting, 2 * this.#capacity, 10_000);
    return succeeded;
  }

  /** @returns undefined if the account must not be used, or the round has ended */
  async #sessionFor(sample: Sample, round: symbol): Promise<WarmingSession | undefined> {
    const known = this.#sessions.get(sample.key);
    if (known?.isClosed === false) return this.#keep(sample.key, known);
    const { sets } = await this.#pool.run(`CALL ${CHECK_LIMITS}(?)`, [sample.user], QUERY);
    if (Number(sets[0]?.[0]?.['isLimited']) !== 0) return this.#skip(sample, HAS_LIMITS);
    if (this.#round !== round) return undefined;
    const session = this.#keep(sample.key, new WarmingSession(this.#pool.member));
    try {
      await session.open(sample);
      return session;
    } catch (error) {
      session.close();
      if (!(error instanceof ServerError)) throw error;
      return this.#skip(sample, error.message);
    }
  }

  /** Marks a session as the most recently used, and closes the one that exceeds the limit. */
  #keep(key: string, session: WarmingSession): WarmingSession {
    this.#sessions.delete(key);
    this.#sessions.set(key, session);
    for (const [oldKey, old] of [...this.#sessions].slice(0, -SESSIONS)) {
      old.close();
      this.#sessions.delete(oldKey);
    }
    return session;
  }

  #skip({ key, user }: Sample, cause: string): undefined {
    this.#skippedAt.set(key, performance.now());
    const member = this.#pool.member.name;
    this.#log.info({ member, user, cause }, "Not warming a replica with this account's reads");
    return undefined;
  }
}
