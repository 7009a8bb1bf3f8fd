import { type Client, type Written, systemClock } from '../../mysql-client/index.ts';
import type { WriteLimits } from '../http/waiting-writes.ts';
import type { ShardMap } from './known-map.ts';
import { KeyLookups } from './lookups.ts';
import { type Handover, routeOf } from './map.ts';
import { onShard } from './positions.ts';
import { guardFor, isStaleMap } from './routing-row.ts';

const RETRY_MS = 20;
/** Older than every routing row. Its guard refuses all inserts, so only a known key succeeds. */
const REPLAY_ONLY = -1;

type Work<T> = (db: Client, limits: WriteLimits) => Promise<Written<T>>;

/**
 * Routes a POST by its idempotency key. While the owner is down, the request waits and fails. It
 * must not go elsewhere, because the owner may have its key.
 */
export class Creates {
  readonly #shards: readonly Client[];
  readonly #lookups: readonly KeyLookups[];
  readonly #map: ShardMap;

  constructor(shards: readonly Client[], map: ShardMap) {
    this.#shards = shards;
    this.#lookups = shards.map((db) => new KeyLookups(db));
    this.#map = map;
  }

  /**
   * @param work an insert that passes its limits on to the client
   * @throws what `work` throws; the reason of the limits' signal
   */
  async run<T>(work: Work<T>, limits: WriteLimits): Promise<Written<T>> {
    // A key with quotes has the same key without them as its alias.
    const key = limits.alias ?? limits.once;
    await this.#map.refresh();
    for (;;) {
      const { generation, hasMovedKeys } = this.#map;
      const { owner, moves } = routeOf(key, generation);
      const written =
        (hasMovedKeys ? await this.#replay(moves, work, limits) : undefined) ??
        (await this.#on({ shard: owner, generation }, work, limits));
      if (written !== undefined) return written;
      await this.#map.read(owner).catch(() => undefined);
      if (this.#map.generation === generation) await systemClock.sleep(RETRY_MS, limits.signal);
    }
  }

  /** @returns the first result, if a previous owner has the key */
  async #replay<T>(
    moves: readonly Handover[],
    work: Work<T>,
    limits: WriteLimits,
  ): Promise<Written<T> | undefined> {
    for (const move of moves) {
      if (!(await this.#hasKey(move, limits))) continue;
      const written = await this.#on({ shard: move.from, generation: REPLAY_ONLY }, work, limits);
      if (written !== undefined) return written;
    }
    return undefined;
  }

  async #hasKey({ from, generation }: Handover, limits: WriteLimits): Promise<boolean> {
    const { once, alias, signal } = limits;
    for (;;) {
      const has = await this.#lookups[from]?.has(alias ? [once, alias] : [once], generation);
      if (has !== undefined) return has;
      await this.#map.read(from).catch(() => undefined);
      await systemClock.sleep(RETRY_MS, signal);
    }
  }

  /** @returns undefined when the shard has refused the generation, or this process lacks it */
  async #on<T>(
    { shard, generation }: { readonly shard: number; readonly generation: number },
    work: Work<T>,
    limits: WriteLimits,
  ): Promise<Written<T> | undefined> {
    const db = this.#shards[shard];
    if (db === undefined) return undefined;
    try {
      const written = await work(db, { ...limits, guard: guardFor(shard, generation) });
      return { ...written, position: onShard(shard, written.position) };
    } catch (error) {
      if (isStaleMap(error)) return undefined;
      throw error;
    }
  }
}
