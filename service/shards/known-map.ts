import { type Client, Unavailable, systemClock } from '../../common/mysql-client/index.ts';
import { type Routing, type RoutingRow, advance, readRouting } from './routing-row.ts';

/**
 * Maximum age of the cached shard map. With an old map, a list response can miss the rows of a new
 * shard. This age plus nginx's one second of caching must stay within the two seconds of staleness
 * that the API allows.
 */
const FRESH_MS = 500;
const RECONCILE_MS = 3000;
const RETRY_MS = 100;

/**
 * This process's copy of the shard map, which assigns idempotency keys to shards. Each shard stores
 * the shard count and the map's version (generation) in its `shard_routing` row. This class keeps
 * the highest values that it has read.
 */
export class ShardMap {
  readonly #shards: readonly Client[];
  #known: Routing = { shards: 1, generation: 0 };
  #lookupsEndAt = Infinity;
  #readAt = -Infinity;
  #reading: Promise<void> | undefined;
  readonly #reconciling = new Set<number>();

  constructor(shards: readonly Client[]) {
    this.#shards = shards;
  }

  get generation(): number {
    return this.#known.generation;
  }

  /** Whether a shard may still store idempotency keys that now belong to a newly added shard. */
  get hasMovedKeys(): boolean {
    return performance.now() < this.#lookupsEndAt;
  }

  /** False if the database records more shards than this process has addresses for. */
  get isComplete(): boolean {
    return this.#known.shards <= this.#shards.length;
  }

  /**
   * Requires that this process is configured with every shard ({@link isComplete}).
   * @throws Unavailable otherwise, so that nginx tries another process
   */
  requireComplete(): void {
    if (this.isComplete) return;
    throw new Unavailable(
      `This process knows ${this.#shards.length} of ${this.#known.shards} shards. Restart it`,
    );
  }

  /**
   * Waits until a primary's shard map confirms that this process is configured with every shard
   * ({@link isComplete}).
   * @throws the signal's reason if the wait is aborted
   */
  async untilComplete(signal: AbortSignal): Promise<void> {
    const isConfirmed = (): Promise<boolean> =>
      this.reload().then(
        () => this.isComplete,
        () => false,
      );
    while (!(await isConfirmed())) await systemClock.sleep(RETRY_MS, signal);
  }

  /** Reloads the routing rows if the cached map is older than {@link FRESH_MS}. Never rejects. */
  async refresh(): Promise<void> {
    if (performance.now() - this.#readAt < FRESH_MS) return;
    this.#reading ??= this.reload()
      .catch(() => undefined)
      .finally(() => (this.#reading = undefined));
    await this.#reading;
  }

  /**
   * Reads every shard's `shard_routing` row, but waits only for the first response, since each row
   * has the total shard count.
   * @throws Unavailable when no primary responds
   */
  async reload(): Promise<void> {
    const startedAt = performance.now();
    await Promise.any(this.#shards.map((_, shard) => this.read(shard))).catch((cause: unknown) => {
      throw new Unavailable('No primary responded with the shard map', { cause });
    });
    this.#readAt = Math.max(this.#readAt, startedAt);
  }

  /**
   * Reads one shard's `shard_routing` row.
   * @throws when the shard's primary does not respond
   */
  async read(shard: number): Promise<void> {
    const db = this.#shards[shard];
    const row = db && (await readRouting(db));
    if (db === undefined || row?.shard !== shard)
      throw new Error(`The members of shard ${shard} are not prepared as that shard`);
    this.#learn(row);
    if (row.generation < this.#known.generation) void this.#reconcile(shard, db);
  }

  #learn({ shards, generation, lookupMs }: RoutingRow): void {
    const known = this.#known;
    const isFirst = generation === known.generation && this.#lookupsEndAt === Infinity;
    if (isFirst || generation > known.generation) this.#lookupsEndAt = performance.now() + lookupMs;
    this.#known = {
      shards: Math.max(shards, known.shards),
      generation: Math.max(generation, known.generation),
    };
  }

  /**
   * Raises a shard's `shard_routing` row to the highest shard count and map version seen on any
   * shard. A restore or a failover with `--accept-loss` can revert the row to older values. Without
   * this update, the shard would again accept idempotency keys that now belong to newer shards.
   */
  async #reconcile(shard: number, db: Client): Promise<void> {
    if (this.#reconciling.has(shard)) return;
    this.#reconciling.add(shard);
    await advance(db, this.#known, AbortSignal.timeout(RECONCILE_MS)).catch(() => undefined);
    this.#reconciling.delete(shard);
  }
}
