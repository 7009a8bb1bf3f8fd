import type { Client } from '../../common/mysql-client/index.ts';
import { generationOf, handoversFor } from './map.ts';
import { advance, type RoutingRow } from './routing-row.ts';

/**
 * Detects a shard that was replaced by an empty cluster. Adding shards has two phases: first every
 * shard records the new shard count, and then idempotency keys are reassigned to the new shards. So
 * if one shard has reached the second phase, any shard that lacks the new count must have lost its
 * data.
 * @param witness another shard's `shard_routing` row, which must be read before the row being
 * checked
 */
export const hasLostRows = (witness: RoutingRow, { shard, shards }: RoutingRow): boolean => {
  const newer = Math.max(witness.shard, shard);
  return witness.generation > generationOf(newer) && shards <= newer;
};

/**
 * Records the new shard count on all shards, and makes each new shard responsible for its share of
 * the idempotency keys. Before the call, the schema migrations must have run on all shards, and all
 * web processes must know every shard's address. If a shard fails over, this function waits for the
 * new primary. It is safe to interrupt and call again at any time.
 */
export async function grow(
  clients: readonly Client[],
  report: (step: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const shards = clients.length;
  const onAll = async (generation: number): Promise<boolean> =>
    (await Promise.all(clients.map((db) => advance(db, { shards, generation }, signal)))).includes(
      true,
    );
  if (await onAll(0)) report(`announced ${shards} shards`);
  for (const { generation, from, to } of handoversFor(shards)) {
    const db = clients[from];
    if (db !== undefined && (await advance(db, { shards, generation }, signal)))
      report(`shard ${to} now takes a share of the POSTs that went to shard ${from}`);
  }
  await onAll(generationOf(shards));
}
