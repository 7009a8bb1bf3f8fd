import { type Client, type Written, systemClock } from '../../common/mysql-client/index.ts';
import type { WriteLimits } from '../http/waiting-writes.ts';
import type { ShardMap } from './known-map.ts';
import { KeyLookups } from './lookups.ts';
import { type Handover, routeOf } from './map.ts';
import { onShard } from './positions.ts';
import { guardFor, isStaleMap } from './routing-row.ts';

const RETRY_MS = 20;
/**
 * A shard map generation (version) that every shard rejects as too old. A write sent with this
 * generation inserts nothing, and can only return the result stored for its idempotency key.
 */
const REPLAY_ONLY = -1;

type Work<T> = (db: Client, limits: WriteLimits) => Promise<Written<T>>;

/**
 * Routes a POST to the shard that owns its idempotency key. While that shard is down, the request
 * waits and then fails. It must not go to another shard, because the owner may have stored the key.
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
   * Runs an insert on the shard that owns its idempotency key.
   * @param work the insert, which must pass `limits` on to the MySQL client
   * @throws the error from `work`, or the reason of `limits.signal`
   */
  async run<T>(work: Work<T>, limits: WriteLimits): Promise<Written<T>> {
    // Route by the unquoted idempotency key. If the client sent a quoted key, `alias` holds the
    // unquoted form.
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

  /**
   * Looks for the idempotency key on the shards that were responsible for the key before more
   * shards were added.
   * @returns the original request's result, if one of those shards has stored the key
   */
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

  /**
   * Runs the insert on one shard.
   * @returns undefined if the shard rejects the insert because `generation` (the shard map's
   * version) is too old, or if this process is not configured with the shard
   */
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
