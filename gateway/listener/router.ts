import { setTimeout as sleep } from 'node:timers/promises';
import { SessionEnded } from '../errors.ts';
import { accessDenied } from '../login/authenticator.ts';
import { LIST_ACCOUNTS } from '../procedures/lists.ts';
import type { Shard } from '../shard.ts';

const POLL_MS = 1000;
/** How often a login with an unknown user name reloads the shards' account lists while it waits. */
const WAIT_MS = 50;
const QUERY = { deadlineMs: 2000 };

/** The user names of a shard. The last list remains in use while the shard is down. */
class Accounts {
  readonly shard: Shard;
  names: ReadonlySet<unknown> = new Set();
  /**
   * The value of `performance.now()` just before the user names were last read from the primary.
   */
  listedAt = -Infinity;
  #isListing = false;

  constructor(shard: Shard) {
    this.shard = shard;
  }

  /** Reloads the shard's user names. Never rejects. */
  async refresh(): Promise<void> {
    const { topology } = this.shard.readContext;
    const primary = topology.primary() ?? topology.standbys()[0];
    // If there is no primary and no user names are loaded yet, read the names from a replica, so
    // that the gateway can route read-only clients. A replica may lack new accounts, so this read
    // does not advance `listedAt`.
    const pool = primary?.pool ?? (this.names.size === 0 ? topology.lastResort()[0] : undefined);
    if (pool === undefined || this.#isListing) return;
    this.#isListing = true;
    const at = primary === undefined ? this.listedAt : performance.now();
    try {
      const { sets } = await pool.run(`CALL ${LIST_ACCOUNTS}()`, [], QUERY);
      this.names = new Set(sets[0]?.map((row) => row['name']));
      this.listedAt = at;
    } catch {
      // Keep the previous list of user names. The query is expected to fail while the primary is
      // down, or while the gateway's stored procedures are still being installed.
    }
    this.#isListing = false;
  }
}

/**
 * Routes each login to the shard that has its MySQL account. The routing is not configurable, so a
 * wrong setting cannot send an application to a shard that lacks the application's data.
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

  get first(): Shard {
    const [first] = this.#lists;
    if (first === undefined) throw new RangeError('A gateway needs at least one shard.');
    return first.shard;
  }

  /**
   * Finds the shard that has an account. Returns at once if the account is already known. If no
   * shard has the account, returns shard 0, where MySQL denies the login as usual.
   * @throws ServerError if several shards have the account
   * @throws SessionEnded if the account may be on a shard that is down
   */
  async shardOf(user: Buffer): Promise<Shard> {
    if (this.#lists.length === 1) return this.first;
    const { holdMs, metrics } = this.first.context;
    const beganAt = performance.now();
    metrics.held.inc();
    try {
      for (;;) {
        const found = this.#listedOn(user);
        if (found !== undefined) return found;
        const stale = this.#lists.filter(({ listedAt }) => listedAt < beganAt);
        if (stale.length === 0) return this.first;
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
    this.first.context.log.warn(
      { user: name },
      `Refused a user because it has an account on each of the shards ${this.#numbers(found)}. Drop all but one`,
    );
    throw accessDenied(user);
  }

  #numbers(lists: readonly Accounts[]): string {
    return lists.map((list) => this.#lists.indexOf(list)).join(', ');
  }
}
