import type { Client } from '../../mysql-client/index.ts';
import { generationOf, handoversFor } from './map.ts';
import { advance, type RoutingRow } from './routing-row.ts';

/**
 * Detects a shard that was replaced by an empty cluster. All shards record the new shard count
 * before any idempotency keys are handed over, so a shard that lacks the count has lost data if
 * another shard has recorded a handover.
 * @param witness the other shard's routing row, which must be read first
 */
export const hasLostRows = (witness: RoutingRow, { shard, shards }: RoutingRow): boolean => {
  const newer = Math.max(witness.shard, shard);
  return witness.generation > generationOf(newer) && shards <= newer;
};

/**
 * Records the new shard count on all shards, and hands each new shard its share of the idempotency
 * keys. All shards must be migrated, and all web processes must have their addresses. It waits
 * through failovers, and can be interrupted and repeated at any time.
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
