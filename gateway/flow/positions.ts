import type { MemberPool } from '../../common/mysql-client/connections/connections.ts';
import type { Positions } from '../decide/write-limit.ts';

/**
 * Reads the commit timestamps of the last transactions that a replica has received and applied.
 * Timestamps are used because GTID sets can grow large. The query returns no row while the replica
 * is waiting for `SOURCE_DELAY`.
 */
const READ_POSITIONS = `SELECT
  UNIX_TIMESTAMP(LAST_QUEUED_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP) AS received,
  (SELECT MAX(UNIX_TIMESTAMP(LAST_APPLIED_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP))
    FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = '') AS applied
FROM performance_schema.replication_connection_status
  JOIN performance_schema.replication_applier_status USING (CHANNEL_NAME)
WHERE CHANNEL_NAME = '' AND REMAINING_DELAY IS NULL`;

/**
 * Reads the newest commit timestamps that any replica has received and applied. Never rejects.
 * @returns undefined if no replica reports an applied transaction
 */
export async function readPositions(
  replicas: readonly MemberPool[],
): Promise<Positions | undefined> {
  const results = await Promise.all(
    replicas.map((pool) =>
      pool.run(READ_POSITIONS, [], { deadlineMs: 1000 }).catch(() => undefined),
    ),
  );
  const latest = (column: keyof Positions): number =>
    Math.max(0, ...results.map((result) => Number(result?.sets[0]?.[0]?.[column] ?? 0)));
  const positions = { received: latest('received'), applied: latest('applied') };
  return positions.applied > 0 ? positions : undefined;
}
