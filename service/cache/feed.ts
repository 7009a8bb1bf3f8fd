import type { Logger } from 'pino';
import {
  type Clock,
  LOWEST,
  type Position,
  type Primary,
  type Topology,
  comparePositions,
} from '../../mysql-client/index.ts';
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

/** Milliseconds between two polls of the feed. */
const POLL_MS = 200;
/** The same while nobody reads. The next read polls the feed itself. */
const IDLE_POLL_MS = 2000;
/** Milliseconds without a read after which nobody reads. */
const IDLE_MS = 5000;
/**
 * Milliseconds after which what is known of the feed is too old to answer from. nginx may keep
 * the answer for another second, which makes the two that are promised.
 */
const FRESH_MS = 1000;
/** Milliseconds that a read waits for its client's own write while no primary answers. */
const CATCH_UP_MS = 300;
/** Milliseconds between two tries meanwhile. */
const AGAIN_MS = 20;
/** Milliseconds between two checks whether a table was emptied or replaced. */
const TABLES_MS = 500;
/** Milliseconds after which a gap is given up, unless an open transaction holds a number in it. */
const GAP_MS = 5000;
/** The most changes that are read at once. After more than that, the process begins anew. */
const MOST_CHANGES = 10_000;
/**
 * When a process begins, old changes do not matter. But among the last so many numbers there may be
 * some of transactions that are still open.
 */
const OPEN_AT_START = 1000;
/** Old changes are deleted whenever so many new ones have come. */
const PURGE_EVERY = 5000;

/** What a page must show to be an answer. */
export interface MustShow {
  /** The client's own last write: the page must show it. */
  readonly seen?: Position;
  /** The page must show every write that was acknowledged before. */
  readonly newest?: boolean;
}

export interface FeedOptions {
  readonly tables: readonly FollowedTable[];
  readonly topology: Topology;
  /** How many replicas acknowledge a write. */
  readonly acknowledgments: number;
  readonly clock: Clock;
  readonly log: Pick<Logger, 'debug' | 'info' | 'warn'>;
}

/** Follows the feed of changes on the primary, and knows from it which pages are up to date. */
export class Feed {
  readonly #options: FeedOptions;
  readonly #changes = new Changes();
  readonly #coverage: Coverage;
  /** Where changes are read, the feed's own table first, and which of them have arrived. */
  readonly #sources: readonly { readonly source: ChangeSource; readonly numbers: Numbers }[];
  /** The poll in flight, and the one after it. */
  #current: Promise<void> | undefined;
  #next: Promise<void> | undefined;
  /** The primary that the last answer came from; undefined: the next poll begins anew. */
  #primary: Primary | undefined;
  /** Every change up to it is known. */
  #known: Position = LOWEST;
  /** Where the primary was at the end of the last look. Changes behind `#known` may be missing. */
  #position: Position = LOWEST;
  #latest: Position = LOWEST;
  #askedAt = -Infinity;
  #hasFailed = false;
  /** When a read last asked what it must show. */
  #readAt = -Infinity;
  #purgedAt = 0;
  #tables: ReadonlyMap<string, TableState> = new Map();
  #tablesReadAt = -Infinity;

  constructor(options: FeedOptions) {
    this.#options = options;
    this.#coverage = new Coverage(options.log);
    const sources = changeSources(options.tables);
    this.#sources = sources.map((source) => ({ source, numbers: new Numbers() }));
  }

  /**
   * Follows the feed, whose table must be there, for as long as the process lives. Until then every
   * page may be old.
   */
  async follow(): Promise<never> {
    const { topology, clock, log } = this.#options;
    const note = (error: unknown): void => log.debug({ err: error }, 'Cannot read the change feed');
    topology.onChange(() => void this.#poll().catch(note));
    for (;;) {
      if (!this.#isIdle())
        await this.#poll()
          .then(() => this.#tidy())
          .catch(note);
      await clock.sleep(POLL_MS);
    }
  }

  #isIdle(): boolean {
    const now = this.#options.clock.now();
    const isUnread = now - this.#readAt > IDLE_MS;
    return isUnread && !this.#hasFailed && now - this.#askedAt < IDLE_POLL_MS;
  }

  /** Where the primary was when it was last asked. Rows that are read as of then are up to date. */
  get position(): Position {
    return this.#position;
  }

  /** {@link position} plus the commits that were under way. It includes every known change. */
  get latest(): Position {
    return this.#latest;
  }

  /** True while every write is known that was acknowledged more than a second ago. */
  isFresh(): boolean {
    const { topology, clock } = this.#options;
    // What a deposed primary has said does not count once its successor is found.
    const isSame = this.#primary !== undefined && this.#primary.epoch === topology.primary()?.epoch;
    return isSame && clock.now() - this.#askedAt <= FRESH_MS && topology.isCurrent();
  }

  /** True when every change up to this write is known. */
  knows(write: Position | undefined): boolean {
    return write === undefined || comparePositions(this.#known, write) >= 0;
  }

  /** False when a change may have altered what the page shows. */
  isUpToDate(page: Basis): boolean {
    return this.covers(page.extent.table) && this.#changes.isUpToDate(page);
  }

  /** False while the table can change without an entry in the feed. */
  covers(table: string): boolean {
    return this.#coverage.covers(table);
  }

  /**
   * Makes sure that every change which the read must show is known, and asks the primary if needed.
   * @returns false when no primary says so in time
   */
  async catchUp({ seen, newest }: MustShow): Promise<boolean> {
    const { clock, topology } = this.#options;
    this.#readAt = clock.now();
    const isDone = (): boolean => this.isFresh() && this.knows(seen);
    if (newest !== true && isDone()) return true;
    // While no primary is sure, only clients wait that would miss a write of their own.
    const isLost = this.#hasFailed || !topology.isCurrent();
    if (isLost && newest !== true && seen === undefined) return false;
    const until = clock.now() + CATCH_UP_MS;
    for (;;) {
      const poll = newest === true ? this.#pollForSure() : this.#poll();
      const timeOver = clock.sleep(Math.max(0, until - clock.now())).then(() => false);
      const hasPolled = poll.then(() => true).catch(() => false);
      if ((await Promise.race([hasPolled, timeOver])) && isDone()) return true;
      if (clock.now() >= until) return false;
      await clock.sleep(AGAIN_MS);
    }
  }

  /** Polls the feed. With a poll in flight, waits for its end first; all callers share the next. */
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
   * The same, and makes sure that this primary was the only one when the poll began: a promotion
   * leaves the old primary too few replicas to acknowledge.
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
      const requests = this.#sources.map(({ source, numbers: { last, gaps } }) =>
        isAnother
          ? { source, last: 0, gaps: [], most: OPEN_AT_START }
          : { source, last, gaps, most: MOST_CHANGES },
      );
      const response = await readFeed(primary, requests);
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

  /** Begins anew after a TRUNCATE or the import of a dump: neither fires a trigger. */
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
    // A new primary may lack changes that nobody acknowledged, and give their numbers again.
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
    this.#known = before;
    this.#position = after;
    this.#latest = latest;
  }

  /** Gives up gaps that nothing will fill any more, and deletes old changes. */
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
    if (last - this.#purgedAt > PURGE_EVERY) {
      this.#purgedAt = last;
      await purgeFeed(primary, last);
    }
  }
}
