import type { MemberPool } from '../../mysql-client/connections/connections.ts';
import type { Log } from '../../mysql-client/log.ts';
import { ServerError } from '../errors.ts';
import { readLoad } from './replica-load.ts';
import type { Sample } from './sample.ts';
import { LimitedAccount, WarmingSession } from './session.ts';

/** The sessions that stay open on a replica. A round uses no more, and one at a time. */
const SESSIONS = 4;
/** The number of reads in a round is adjusted so that it takes about this long. */
const ROUND_MS = 900;
const ABANDON_MS = 3000;
const FIRST_ROUND_READS = 10;
/** A replica counts as cold for this long after a read from disk. */
const COLD_MS = 10_000;
/** How long an account that was refused, or has resource limits, is left alone. */
const REFUSED_MS = 600_000;

/** Repeats reads on one replica, one at a time, while it has nothing more important to do. */
export class WarmingReplica {
  readonly #pool: MemberPool;
  readonly #log: Log;
  /** By {@link Sample.key}, least recently used first. */
  readonly #sessions = new Map<string, WarmingSession>();
  readonly #refusedAt = new Map<string, number>();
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
   * Repeats as many of the reads as fit into one round, unless the last round is still running.
   * Never rejects.
   * @returns the number that succeeded
   */
  async warm(samples: readonly Sample[]): Promise<number> {
    if (this.#round !== undefined) return 0;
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

  /** Closes the sessions, which ends the round in progress. */
  stop(): void {
    for (const session of this.#sessions.values()) session.close();
    this.#sessions.clear();
    [this.#round, this.#capacity] = [undefined, FIRST_ROUND_READS];
  }

  async #isFree(): Promise<boolean> {
    const { isBusy, diskReads } = await readLoad(this.#pool);
    if (diskReads !== (this.#diskReads ?? diskReads)) this.#readDiskAt = performance.now();
    this.#diskReads = diskReads;
    return !isBusy;
  }

  async #repeat(all: readonly Sample[], round: symbol): Promise<number> {
    const beganAt = performance.now();
    for (const [key, at] of this.#refusedAt)
      if (beganAt - at > REFUSED_MS) this.#refusedAt.delete(key);
    const samples = all.filter(({ key }) => !this.#refusedAt.has(key)).slice(0, this.#capacity);
    let succeeded = 0;
    for (const group of Map.groupBy(samples, ({ key }) => key)
      .values()
      .take(SESSIONS)) {
      if (this.#round !== round) return succeeded;
      const session = group[0] && (await this.#sessionFor(group[0]));
      succeeded += (await session?.repeat(group)) ?? 0;
    }
    const fitting = Math.ceil((samples.length * ROUND_MS) / (performance.now() - beganAt));
    if (samples.length > 0) this.#capacity = Math.min(fitting, 2 * this.#capacity, 10_000);
    return succeeded;
  }

  async #sessionFor(sample: Sample): Promise<WarmingSession | undefined> {
    const { key } = sample;
    const known = this.#sessions.get(key);
    const session = known?.isClosed === false ? known : new WarmingSession(this.#pool.member);
    this.#sessions.delete(key);
    this.#sessions.set(key, session);
    for (const [oldKey, old] of [...this.#sessions].slice(0, -SESSIONS)) {
      old.close();
      this.#sessions.delete(oldKey);
    }
    try {
      if (session !== known) await session.open(sample);
      return session;
    } catch (error) {
      session.close();
      if (!(error instanceof LimitedAccount || error instanceof ServerError)) throw error;
      // The login may be refused only because the replica has just started, or lags.
      const retryMs = error instanceof LimitedAccount ? REFUSED_MS : COLD_MS;
      this.#refusedAt.set(key, performance.now() - REFUSED_MS + retryMs);
      this.#log.info(
        { member: this.#pool.member.name, user: sample.user, cause: error.message },
        'Not warming a replica with the reads of this account',
      );
      return undefined;
    }
  }
}
