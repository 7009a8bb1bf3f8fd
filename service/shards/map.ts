import { shardOf } from '../cache/key-sharding.ts';

/*
 * Maps ids and idempotency keys to shards. Adding shard T takes T handovers: each of the shards 0
 * to T - 1 hands a share of its keys to shard T. The generation is the total number of handovers so
 * far, and identifies the whole map. These functions must never change, because stored keys depend
 * on them.
 */

/** The size of each shard's id range. With 512 shards, all ids stay below 2^53. */
const IDS = 2 ** 44;

export const shardOfId = (id: number): number => Math.floor(id / IDS);

/** The inclusive range of ids that belong to a shard. */
export const idRange = (shard: number): { readonly first: number; readonly last: number } => ({
  first: shard * IDS + 1,
  last: (shard + 1) * IDS - 1,
});

/**
 * The version (generation) of the shard map once the given number of shards is in use. The version
 * increases by one each time an existing shard transfers a share of its idempotency keys to a new
 * shard.
 */
export const generationOf = (shards: number): number => (shards * (shards - 1)) / 2;

/** One step of adding a shard: `from` transfers ownership of some idempotency keys to `to`. */
export interface Handover {
  readonly generation: number;
  readonly from: number;
  readonly to: number;
}

const handover = (from: number, to: number): Handover => ({
  generation: generationOf(to) + from + 1,
  from,
  to,
});

/** All handovers that lead to this many shards, in order. */
export const handoversFor = (shards: number): readonly Handover[] =>
  Array.from({ length: shards }, (_, to) =>
    Array.from({ length: to }, (__, from) => handover(from, to)),
  ).flat();

/** The shard that creates rows for a key, and the handovers that brought the key there. */
export function routeOf(
  key: string,
  generation: number,
): { readonly owner: number; readonly moves: readonly Handover[] } {
  const moves: Handover[] = [];
  let owner = 0;
  for (let to = 1; handover(owner, to).generation <= generation; to += 1) {
    if (shardOf(key, to + 1) !== to) continue;
    moves.push(handover(owner, to));
    owner = to;
  }
  return { owner, moves };
}
