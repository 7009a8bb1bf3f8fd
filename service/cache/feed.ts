import type { Logger } from 'pino';
import {
  type Clock,
  LOWEST,
  type Position,
  type Primary,
  type Topology,
  comparePositions,
} from '../../common/mysql-client/index.ts';
import { type Basis, Changes } from './changes.ts';
import { Coverage } from './coverage.ts';
import {
  type ChangeSource,
  type FeedResult,
  type FollowedTable,
  type TableState,
  changeSources,
  followers,
  isFirstRow,
  openGaps,
  purgeFeed,
  readFeed,
  readTables,
} from './feed-table.ts';
import { Numbers } from './numbers.ts';
import { PurgeSchedule } from './purge.ts';

/** Poll interval of the change feed. */
const POLL_MS = 200;
/**
 * Poll interval while there are no reads, depending on whether the last poll found changes. These
 * polls purge the feed table, and limit the work of the poll that the next read triggers.
 */
const IDLE_POLL_MS = { changing: 2000, unchanged: 10_000 };
/** The feed counts as idle after this long without a read. */
const IDLE_MS = 5000;
/**
 * Maximum age of the last poll for serving cached responses. nginx may cache a response for another
 * second, which adds up to the documented staleness bound of two seconds.
 */
const FRESH_MS = 1000;
/** How long a read waits for its client's own write while no primary responds. */
const CATCH_UP_MS = 300;
/** Delay between polls while a read waits for the feed to catch up. */
const AGAIN_MS = 20;
/** Interval for checking whether a table was truncated or replaced, ms. */
const TABLES_MS = 500;
/**
 * How long the feed keeps polling for a change that would fill a gap in the sequence numbers.
 * Polling continues beyond this time if a transaction that could commit the change is still open.
 */
const GAP_MS = 5000;
/**
 * Maximum number of changes per poll. If a poll reaches it, all cached responses are invalidated.
 */
const MOST_CHANGES = 10_000;
/**
 * How many of the latest changes are read at startup, to find gaps in their sequence numbers. The
 * feed must keep polling for such gaps, because an open transaction may commit the missing change
 * later.
 */
const OPEN_AT_START = 1000;

/** The consistency requirements of a read. */
export interface MustShow {
  /** The client's last write, which the response must reflect (read-your-writes). */
  readonly seen?: Position;
  /** The response must reflect every write that was acknowledged before the request. */
  readonly newest?: boolean;
}

export interface FeedOptions {
  readonly tables: readonly FollowedTable[];
  readonly topology: Topology;
  /** The number of replicas that must acknowledge a commit. */
  readonly acknowledgments: number;
  readonly clock: Clock;
  readonly log: Pick<Logger, 'debug' | 'info' | 'warn'>;
}

/** Polls the change feed on the primary to determine which cached responses are still fresh. */
export class Feed {
  readonly #options: FeedOptions;
  readonly #changes = new Changes();
  readonly #coverage: Coverage;
  /** The polled tables, starting with the feed table, and the sequence numbers seen in each. */
  readonly #sources: readonly { readonly source: ChangeSource; readonly numbers: Numbers }[];
  /** The poll in flight. `#next` is the poll queued behind it. */
  #current: Promise<void> | undefined;
  #next: Promise<void> | undefined;
  /** The primary of the last successful poll. If undefined, the next poll resets the feed. */
  #primary: Primary | undefined;
  /** Every change up to this position has been received. */
  #known: Position = LOWEST;
  /**
   * The primary's replication position at the end of the last poll. The poll may have missed
   * changes between `#known` and this position.
   */
  #position: Position = LOWEST;
  #latest: Position = LOWEST;
  #askedAt = -Infinity;
  #hasFailed = false;
  /** When a read last called {@link catchUp}. */
  #readAt = -Infinity;
  #hasChanged = false;
  /** Ends the wait for the next poll while there are no reads. */
  #wake: (() => void) | undefined;
  readonly #purges = new PurgeSchedule();
  #tables: ReadonlyMap<string, TableState> = new Map();
  #tablesReadAt = -Infinity;

  constructor(options: FeedOptions) {
    this.#options = options;
    this.#coverage = new Coverage(options.log);
    const sources = changeSources(options.tables);
    this.#sources = sources.map((source) => ({ source, numbers: new Numbers() }));
  }

  /**
   * Polls the change feed, a table that logs changed rows, until the process exits. That table must
   * already exist. Until the first poll, every cached response counts as possibly stale.
   */
  async follow(): Promise<never> {
    const { topology, clock, log } = this.#options;
    const note = (error: unknown): void => log.debug({ err: error }, 'Cannot read the change feed');
    topology.onChange(() => {
      // Without reads, let the writes that have waited for a new primary go first.
      if (this.#isUnread()) this.#wake?.();
      else this.#poll().catch(note);
    });
    for (;;) {
      await this.#poll()
        .then(() => this.#tidy())
        .catch(note);
      if (this.#isUnread() && !this.#hasFailed && this.#isOfPrimary()) await this.#rest();
      await clock.sleep(POLL_MS);
    }
  }

  #isUnread(): boolean {
    return this.#options.clock.now() - this.#readAt > IDLE_MS;
  }

  /** Whether the last poll was from the current primary. A deposed one lacks newer writes. */
  #isOfPrimary(): boolean {
    const { topology } = this.#options;
    return this.#primary !== undefined && this.#primary.epoch === topology.primary()?.epoch;
  }

  async #rest(): Promise<void> {
    const { promise: woken, resolve } = Promise.withResolvers<void>();
    const pauseMs = IDLE_POLL_MS[this.#hasChanged ? 'changing' : 'unchanged'] - POLL_MS;
    this.#wake = resolve;
    await Promise.race([woken, this.#options.clock.sleep(pauseMs)]);
    this.#wake = undefined;
  }

  /** The primary's position at the last poll. Rows read at or after this position are fresh. */
  get position(): Position {
    return this.#position;
  }

  /**
   * An upper bound on the replication positions of all changes that the feed has read. Equals
   * {@link position} plus the commits that were in flight during the last poll.
   */
  get latest(): Position {
    return this.#latest;
  }

  /** Whether the feed has every write that was acknowledged more than a second ago. */
  isFresh(): boolean {
    const { topology, clock } = this.#options;
    return this.#isOfPrimary() && clock.now() - this.#askedAt <= FRESH_MS && topology.isCurrent();
  }

  /** Whether the feed has received every change up to the replication position of this write. */
  knows(write: Position | undefined): boolean {
    return write === undefined || comparePositions(this.#known, write) >= 0;
  }

  /** False if a change may have invalidated the cached response. */
  isUpToDate(page: Basis): boolean {
    return this.covers(page.extent.table) && this.#changes.isUpToDate(page);
  }

  /** Whether the feed records every change to the table. */
  covers(table: string): boolean {
    return this.#coverage.covers(table);
  }

  /**
   * Polls the change feed, if necessary, until it has every write that a read is required to see
   * (see {@link MustShow}).
   * @returns false if the feed cannot catch up with a primary in time
   */
  async catchUp({ seen, newest }: MustShow): Promise<boolean> {
    const { clock, topology } = this.#options;
    this.#readAt = clock.now();
    this.#wake?.();
    const waking = topology.refresh();
    const isDone = (): boolean => this.isFresh() && this.knows(seen);
    if (newest !== true && isDone()) return true;
    // If the primary is unreachable or may have changed, give up at once, unless the read must
    // reflect particular writes.
    const isLost = this.#hasFailed || (waking === undefined && !topology.isCurrent());
    if (isLost && newest !== true && seen === undefined) return false;
    const until = clock.now() + CATCH_UP_MS;
    for (;;) {
      const poll = newest === true ? this.#pollForSure() : this.#poll();
      const timeOver = clock.sleep(Math.max(0, until - clock.now())).then(() => false);
      const hasPolled = Promise.all([poll, waking]).then(
        () => true,
        () => false,
      );
      if ((await Promise.race([hasPolled, timeOver])) && isDone()) return true;
      if (clock.now() >= until) return false;
      await clock.sleep(AGAIN_MS);
    }
  }

  /**
   * Polls the feed. Callers that arrive during a poll wait for it to end, and share the next one.
   */
  #poll(): Promise<void> {
    if (this.#current === undefined) {
      this.#current = this.#ask().finally(() => {
        this.#current = undefined;
      });
      return this.#current;
    }
    const pollAgain = (): Promise<void> => {
      this.#next = undefined;
      return this.#poll();
    };
    this.#next ??= this.#current.then(pollAgain, pollAgain);
    return this.#next;
  }

  /**
   * Polls the change feed, and throws if a failover may have replaced the polled primary before the
   * poll began. A failover detaches the old primary's replicas, so this method checks that the
   * primary still has enough replicas to acknowledge a commit.
   */
  async #pollForSure(): Promise<void> {
    const { topology, acknowledgments } = this.#options;
    const [count] = await Promise.all([followers(topology), this.#poll()]);
    if (count < acknowledgments)
      throw new Error('Too few replicas confirm the primary; a failover may have occurred');
  }

  async #ask(): Promise<void> {
    const { topology, clock } = this.#options;
    const askedAt = clock.now();
    const primary = topology.primary();
    if (primary === undefined) throw new Error('No primary is reachable');
    try {
      if (askedAt - this.#tablesReadAt >= TABLES_MS) await this.#checkTables(primary, askedAt);
      const isAnother = primary.epoch !== this.#primary?.epoch;
      const queries = this.#sources.map(({ source, numbers: { last, gaps } }) =>
        isAnother
          ? { source, last: 0, gaps: [], most: OPEN_AT_START }
          : { source, last, gaps, most: MOST_CHANGES },
      );
      const response = await readFeed(primary, queries);
      if (!isAnother && response.changes[0]?.some(isFirstRow)) {
        this.#primary = undefined;
        return await this.#ask();
      }
      this.#learn(response, isAnother);
    } catch (error) {
      this.#hasFailed = true;
      throw error;
    }
    this.#primary = primary;
    this.#askedAt = askedAt;
    this.#hasFailed = false;
  }

  /** Resets the feed after a TRUNCATE or a dump import, since neither fires a trigger. */
  async #checkTables(primary: Primary, now: number): Promise<void> {
    const tables = await readTables(
      primary,
      this.#sources.map(({ source }) => source.table),
    );
    for (const {
      source: { table },
      numbers,
    } of this.#sources) {
      const { createdAt, next = Infinity } = tables.get(table) ?? {};
      const isReplaced = createdAt !== this.#tables.get(table)?.createdAt;
      if (isReplaced || next <= numbers.last) this.#primary = undefined;
    }
    this.#tables = tables;
    this.#tablesReadAt = now;
  }

  #learn({ changes, triggers, before, after, latest }: FeedResult, isAnother: boolean): void {
    const now = this.#options.clock.now();
    // Discard the tracked changes and start over in two cases. If the poll hit its row limit, some
    // changes may be unread. If the primary has changed, the new primary may lack the old primary's
    // unacknowledged changes, and may reuse those changes' sequence numbers.
    const isNew = isAnother || changes.some(({ length }) => length === MOST_CHANGES);
    const missed = this.#options.tables.filter(({ table }) =>
      this.#coverage.update(table, triggers, this.#tables.get(table)?.cascades ?? false),
    );
    if (isNew || missed.length > 0) this.#changes.restart(latest);
    else this.#changes.learn(changes.flat(), latest);
    for (const [index, { numbers }] of this.#sources.entries()) {
      const arrived = (changes[index] ?? []).map(({ number }) => number);
      if (isNew) numbers.restart(arrived.slice(-OPEN_AT_START), now);
      else numbers.arrived(arrived, now);
    }
    this.#hasChanged = changes.some(({ length }) => length > 0);
    this.#known = before;
    this.#position = after;
    this.#latest = latest;
  }

  /**
   * Stops polling for missing sequence numbers that no transaction can still commit, and purges old
   * changes.
   */
  async #tidy(): Promise<void> {
    const { clock } = this.#options;
    const primary = this.#primary;
    if (primary === undefined) return;
    for (const { source, numbers } of this.#sources) {
      const old = numbers.gaps.filter(({ since }) => clock.now() - since > GAP_MS);
      if (old.length > 0) {
        const open = await openGaps(primary, source, old);
        numbers.giveUp(old.filter((gap) => !open.includes(gap)));
      }
    }
    const last = this.#sources[0]?.numbers.last ?? 0;
    await this.#purges.run(last, clock.now(), () => purgeFeed(primary, last));
  }
}
