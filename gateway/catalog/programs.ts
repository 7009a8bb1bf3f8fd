import { setTimeout as sleep } from 'node:timers/promises';
import type { Log } from '../../common/mysql-client/log.ts';
import { msUntilTick } from '../../common/mysql-client/topology/pace.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import type { Activity } from '../activity.ts';
import { coalesced } from '../coalesced.ts';
import { Catalog, type Program } from '../decide/schema/programs.ts';
import type { Statement } from '../decide/statements/statement.ts';
import { ConnectionLost } from '../errors.ts';
import { isOutageReplica } from '../members/outage-reads.ts';
import { runOn } from '../members/primary.ts';
import type { GatewayMetrics } from '../monitoring/metrics.ts';
import { LIST_PROGRAMS } from '../procedures/lists.ts';
import { inTurns, type Work } from '../turns.ts';
import { Hazards } from './hazards.ts';

const LIST_MS = 30_000;
const POLL_MS = 1000;
/**
 * The pause between two listings of the stored programs, as a multiple of the last listing's
 * duration. This bounds the load on a server with many stored programs.
 */
const PAUSE_FACTOR = 50;
/** Listings pause during a rest only if they take less than this. */
const QUICK_MS = 50;
/** The longest wait for a listing on the read port, which must not depend on the primary. */
const READERS_WAIT_MS = 1000;
const MAX_SOUGHT_NAMES = 10_000;

interface Options {
  readonly topology: Topology;
  readonly activity: Activity;
  readonly metrics: GatewayMetrics;
  readonly log: Log;
}

type Wait = Readonly<Record<'ofReaders' | 'ofWriters', Promise<void>>>;

/** Writers wait however slow the listing is, because only a listed program can be refused. */
const waitFor = (listing: Promise<void>): Wait => ({
  ofReaders: Promise.race([listing, sleep(READERS_WAIT_MS, undefined, { ref: false })]),
  ofWriters: listing,
});

/**
 * Lists a shard's stored programs, to find those that can change session state without the gateway
 * noticing. The list is cached, and is refreshed in the background and after a failover, so
 * ordinary statements do not wait for it.
 */
export class StoredPrograms {
  /**
   * The most recent list of stored programs. `listedAt` is `performance.now()` just before the list
   * was read.
   */
  catalog = new Catalog();
  listedAt = -Infinity;
  readonly hazards: Hazards;
  readonly #options: Options;
  #latest: { readonly epoch: number; readonly done: Promise<void> } | undefined;
  /** The primary's epoch when the stored programs were last requested. */
  #epoch = Infinity;
  /** Settles when the listings so far have been adopted, one after another. */
  #adopted: Promise<unknown> = Promise.resolve();
  #isWatching = false;
  /** Whether a listing was left out because no client was working. */
  #isStale = true;
  /** The unlisted names that statements have called. Most belong to built-in functions. */
  readonly #sought = new Set<string>();
  #catchingUp: Wait | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.hazards = new Hazards(options.log, options.metrics);
    options.topology.onChange(() => this.#listAhead());
  }

  /** Lists the stored programs again, if there is a primary. Never rejects. */
  readonly refresh = coalesced(async (): Promise<void> => {
    const primary = this.#options.topology.primary();
    if (primary !== undefined) await this.#list(primary).catch(() => undefined);
  });

  /**
   * Polls the primary's stored programs for as long as there are client sessions. While those rest,
   * it pauses, unless a listing is too slow for the next statement to wait for. Never rejects.
   */
  async watch(haveSessions: () => boolean): Promise<void> {
    if (this.#isWatching) return;
    this.#isWatching = true;
    while (haveSessions()) {
      const began = performance.now();
      await this.refresh();
      const elapsedMs = performance.now() - began;
      const pauseMs = elapsedMs * PAUSE_FACTOR;
      await sleep(Math.min(Math.max(pauseMs, POLL_MS), LIST_MS), undefined, { ref: false });
      if (elapsedMs > QUICK_MS) continue;
      while (this.#options.activity.isResting && haveSessions()) {
        this.#isStale = true;
        await sleep(msUntilTick(), undefined, { ref: false });
      }
    }
    this.hazards.forgetDropped();
    this.#isWatching = false;
  }

  /** @returns a promise if a statement must wait for the first listing after a rest. It never rejects */
  catchUp(isReadOnly: boolean): Promise<void> | undefined {
    if (this.#isStale) {
      this.#isStale = false;
      const wait = waitFor(this.refresh());
      this.#catchingUp = wait;
      void wait.ofWriters.finally(() => {
        if (this.#catchingUp === wait) this.#catchingUp = undefined;
      });
    }
    return isReadOnly ? this.#catchingUp?.ofReaders : this.#catchingUp?.ofWriters;
  }

  /**
   * Lists the programs again the first time that a statement calls an unlisted name.
   * @returns a promise if the statement must wait. It never rejects
   */
  discover({ routines }: Statement, isReadOnly: boolean): Promise<void> | undefined {
    if (routines === undefined) return undefined;
    const isNew = (name: string): boolean => !this.#sought.has(name) && !this.catalog.has(name);
    if (!routines.some(isNew)) return undefined;
    const { ofReaders, ofWriters } = waitFor(
      this.refresh().then(() => {
        if (this.#sought.size > MAX_SOUGHT_NAMES) this.#sought.clear();
        for (const name of routines.filter(isNew)) this.#sought.add(name);
      }),
    );
    return isReadOnly ? ofReaders : ofWriters;
  }

  /** Ensures that later statements see a listing that began after this call. Never rejects. */
  async reload(): Promise<void> {
    const time = performance.now();
    if (this.#isWatching && !this.#isStale) await this.refresh();
    if (this.listedAt < time) this.#isStale = true;
  }

  /**
   * Waits for a list of the stored programs that was read from a primary newer than that of
   * `sinceEpoch`. Only such a list is sure to include the programs created on the older primary.
   * All sessions share one query for the list.
   * @throws ConnectionLost if that query fails
   */
  async listAfter(sinceEpoch: number, primary: Primary): Promise<void> {
    // A standby member can lack programs that the write port's sessions use.
    const source = isOutageReplica(primary)
      ? (this.#options.topology.primary() ?? primary)
      : primary;
    if (this.#latest === undefined || this.#latest.epoch <= sinceEpoch)
      this.#latest = { epoch: source.epoch, done: this.#list(source) };
    const latest = this.#latest;
    try {
      await latest.done;
    } catch (error) {
      if (this.#latest === latest) {
        this.#latest = undefined;
        const { message } = error as Error;
        this.#options.log.warn({ cause: message }, 'Listing the stored programs failed; retrying');
      }
      throw new ConnectionLost();
    }
  }

  /**
   * Waits for a listing of the stored programs that began after `time`, a value of
   * `performance.now()`.
   * @throws ConnectionLost if there is no primary, or the listing fails
   */
  async listSince(time: number): Promise<void> {
    if (this.listedAt <= time) await this.refresh();
    if (this.listedAt <= time) throw new ConnectionLost();
  }

  /**
   * Prefetches the list of stored programs after a failover, while the sessions are still logging
   * in. Every session needs that list.
   */
  #listAhead(): void {
    const primary = this.#options.topology.primary();
    if (this.#isWatching && primary !== undefined && primary.epoch > this.#epoch)
      this.listAfter(primary.epoch - 1, primary).catch(() => undefined);
  }

  async #list(primary: Primary): Promise<void> {
    this.#epoch = primary.epoch;
    const at = performance.now();
    const { sets } = await runOn(
      this.#options.topology,
      primary,
      `CALL ${LIST_PROGRAMS}()`,
      LIST_MS,
    );
    const programs = sets.flat() as unknown as readonly Program[];
    const adopted = this.#adopted.then(() => inTurns(this.#adopt(programs, at)));
    this.#adopted = adopted.catch(() => undefined);
    await adopted;
  }

  *#adopt(programs: readonly Program[], listedAt: number): Work<void> {
    if (listedAt < this.listedAt) return;
    const catalog = yield* this.catalog.replacedBy(programs);
    if (catalog !== this.catalog) yield* this.hazards.update(catalog.hazards);
    this.catalog = catalog;
    this.listedAt = listedAt;
  }
}
