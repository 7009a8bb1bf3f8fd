import { crc32 } from 'node:zlib';

/**
 * Mixes a hash with the finalizer of MurmurHash3. CRC-32 alone is linear, which would skew the
 * distribution of keys over shards.
 */
function mixed(value: number): number {
  const first = Math.imul(value ^ (value >>> 16), 0x85_eb_ca_6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2_b2_ae_35);
  return (second ^ (second >>> 16)) >>> 0;
}

/**
 * Chooses a key's shard by rendezvous hashing, so adding or removing the last shard moves only that
 * shard's keys. This function also assigns idempotency keys to MySQL shards, so its results must
 * never change.
 * @returns 0 to `shards - 1`
 */
export function shardOf(key: string, shards: number): number {
  const hash = crc32(key);
  let best = 0;
  let bestScore = -1;
  for (let shard = 0; shard < shards; shard += 1) {
    const score = mixed(hash ^ mixed(shard + 1));
    if (score > bestScore) {
      best = shard;
      bestScore = score;
    }
  }
  return best;
}
