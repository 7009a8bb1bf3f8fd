import { setTimeout as sleep } from 'node:timers/promises';
import { SessionEnded } from './errors.ts';
import { accessDenied } from './login/authenticator.ts';
import { LIST_ACCOUNTS } from './procedures/lists.ts';
import type { Shard } from './shard.ts';

const POLL_MS = 1000;
/** How often a login with an unknown user name reloads the shards' account lists while it waits. */
const WAIT_MS = 50;
const QUERY = { deadlineMs: 2000 };

/** The user names of a shard. The last list remains in use while the shard is down. */
class Accounts {
  readonly shard: Shard;
  names: ReadonlySet<unknown> = new Set();
  /** `performance.now()` before the last list was read. */
  listedAt = -Infinity;
  #isListing = false;

  constructor(shard: Shard) {
    this.shard = shard;
  }

  /** Reloads the shard's user names. Never rejects. */
  async refresh(): Promise<void> {
    const { topology } = this.shard.context;
    const primary = topology.primary();
    // Without a primary, ask a replica, so that a newly started gateway can route readers. Its list
    // may be stale, so it does not prove that an account is absent.
    const pool = primary?.pool ?? (this.names.size === 0 ? topology.lastResort()[0] : undefined);
    if (pool === undefined || this.#isListing) return;
    this.#isListing = true;
    const at = primary === undefined ? this.listedAt : performance.now();
    try {
      const { sets } = await pool.run(`CALL ${LIST_ACCOUNTS}()`, [], QUERY);
      this.names = new Set(sets[0]?.map((row) => row['name']));
      this.listedAt = at;
    } catch {
      // Keep the previous list: the primary has failed, or the procedures are still being
      // installed.
    }
    this.#isListing = false;
  }
}

/**
 * Routes each account to the shard on which it exists. No setting is involved, so a
 * misconfiguration cannot send an application to a shard without its data.
 */
export class Router {
  readonly #lists: Accounts[] = [];

  /** Adds the next shard, in the order of shard numbers. */
  add(shard: Shard): void {
    this.#lists.push(new Accounts(shard));
    // Start polling when the second shard is added. A single shard needs no account list.
    if (this.#lists.length !== 2) return;
    setInterval(() => {
      for (const list of this.#lists) void list.refresh();
    }, POLL_MS).unref();
  }

  get #first(): Shard {
    const [first] = this.#lists;
    if (first === undefined) throw new RangeError('A gateway needs at least one shard.');
    return first.shard;
  }

  /**
   * Finds an account's shard, without waiting if the account is known. An account that exists
   * nowhere goes to shard 0, so that MySQL refuses it as it would with a single shard.
   * @throws ServerError if several shards have the account; SessionEnded if a shard that may have
   * it is down
   */
  async shardOf(user: Buffer): Promise<Shard> {
    if (this.#lists.length === 1) return this.#first;
    const { holdMs, metrics } = this.#first.context;
    const beganAt = performance.now();
    metrics.held.inc();
    try {
      for (;;) {
        const found = this.#listedOn(user);
        if (found !== undefined) return found;
        const stale = this.#lists.filter(({ listedAt }) => listedAt < beganAt);
        if (stale.length === 0) return this.#first;
        if (performance.now() - beganAt > holdMs)
          throw new SessionEnded(
            `shard ${this.#numbers(stale)} did not respond within ${holdMs / 1000} s`,
            'hold_timeout',
          );
        for (const list of stale) void list.refresh();
        await sleep(WAIT_MS);
      }
    } finally {
      metrics.held.dec();
    }
  }

  #listedOn(user: Buffer): Shard | undefined {
    const name = user.toString();
    const found = this.#lists.filter(({ names }) => names.has(name));
    if (found.length <= 1) return found[0]?.shard;
    this.#first.context.log.warn(
      { user: name },
      `Refused a user because it has an account on each of the shards ${this.#numbers(found)}. Drop all but one`,
    );
    throw accessDenied(user);
  }

  #numbers(lists: readonly Accounts[]): string {
    return lists.map((list) => this.#lists.indexOf(list)).join(', ');
  }
}
