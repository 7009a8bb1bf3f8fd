import {
  type Client,
  type DriverError,
  type Migration,
  systemClock,
} from '../../mysql-client/index.ts';

/*
 * Each shard has one row in `shard_routing`. It records the number of shards, and how far
 * idempotency keys have been handed over to new shards (see map.ts).
 */

/** The content of a routing row. Both numbers only grow. */
export interface Routing {
  /** The number of shards announced so far. A shard gets no rows before it is announced. */
  readonly shards: number;
  /**
   * The version of the shard map: the number of completed handovers of idempotency keys. See
   * `map.ts`.
   */
  readonly generation: number;
}

const STALE_MAP = 'The shard map has changed';
const ER_NO_SUCH_TABLE = 1146;
const QUERY_MS = 500;
const RETRY_MS = 50;

/**
 * How long idempotency keys are still looked up on their old shard after moving to a new one: their
 * 24-hour retention plus an hour.
 */
const LOOKUP_HOURS = 25;

export const routingMigration = (shard: number): Migration => ({
  name: 'shard-routing-1',
  statements: [
    `CREATE TABLE IF NOT EXISTS shard_routing (
      id TINYINT UNSIGNED NOT NULL PRIMARY KEY,
      shard SMALLINT UNSIGNED NOT NULL COMMENT 'the number of this shard',
      shards SMALLINT UNSIGNED NOT NULL DEFAULT 1,
      generation INT UNSIGNED NOT NULL DEFAULT 0,
      changed_at DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP
    )`,
    `INSERT IGNORE INTO shard_routing (id, shard) VALUES (1, ${shard})`,
    `CREATE PROCEDURE IF NOT EXISTS check_routing_v1(IN the_shard INT, IN the_generation INT)
    BEGIN
      DECLARE is_current BOOLEAN DEFAULT FALSE;
      SELECT shard = the_shard AND generation <= the_generation INTO is_current
        FROM shard_routing WHERE id = 1 FOR SHARE;
      IF NOT is_current THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = '${STALE_MAP}'; END IF;
    END`,
  ],
});

/**
 * SQL that refuses an insert if it was routed with an outdated shard map. Its lock makes a handover
 * wait for the insert's commit. A shard whose routing row is older than `generation` accepts the
 * insert, because it has not handed over any keys since.
 */
export const guardFor = (shard: number, generation: number): string =>
  `CALL check_routing_v1(${shard}, ${generation})`;

/** Whether a shard has refused an insert because it was routed with an outdated shard map. */
export const isStaleMap = (error: unknown): boolean =>
  error instanceof Error && error.message === STALE_MAP;

export interface RoutingRow extends Routing {
  readonly shard: number;
  /** How much longer shards may still store idempotency keys that they have handed over. */
  readonly lookupMs: number;
}

/**
 * Reads the routing row on the primary, which shows only commits that a replica has acknowledged.
 * @returns undefined when the cluster is not prepared as a shard
 * @throws when no primary responds
 */
export async function readRouting({ topology }: Client): Promise<RoutingRow | undefined> {
  const primary = topology.primary();
  if (primary === undefined) throw new Error('No primary is reachable');
  const sql = `SELECT shard, shards, generation,
    TIMESTAMPDIFF(SECOND, NOW(), changed_at + INTERVAL ${LOOKUP_HOURS} HOUR) AS seconds
    FROM shard_routing WHERE id = 1`;
  const result = await primary.pool
    .run(sql, [], { deadlineMs: QUERY_MS })
    .catch((error: unknown) => {
      if ((error as DriverError).errno !== ER_NO_SUCH_TABLE) throw error;
    });
  const row = result?.sets[0]?.[0];
  return (
    row && {
      shard: Number(row['shard']),
      shards: Number(row['shards']),
      generation: Number(row['generation']),
      lookupMs: Number(row['seconds']) * 1000,
    }
  );
}

/**
 * Returns the number of shards recorded in the database. The number only grows, so any member can
 * prove that there are several, but only a primary can confirm that there is just one.
 */
export async function announcedShards(db: Client): Promise<number> {
  for (;;) {
    try {
      return (await readRouting(db))?.shards ?? 1;
    } catch {
      const signal = AbortSignal.timeout(QUERY_MS);
      const rows = await db
        .read('SELECT shards FROM shard_routing', [], { signal })
        .catch(() => []);
      const shards = Number(rows[0]?.['shards'] ?? 1);
      if (shards > 1) return shards;
      await systemClock.sleep(RETRY_MS);
    }
  }
}

/**
 * Advances a shard's routing row. On the shard that gives up keys, this is the commit point of a
 * handover. All earlier handovers must be committed.
 * @returns whether the row has changed
 */
export async function advance(
  db: Client,
  { shards, generation }: Routing,
  signal: AbortSignal,
): Promise<boolean> {
  const { result } = await db.write(
    `UPDATE shard_routing SET changed_at = IF(generation < ?, NOW(), changed_at),
      generation = GREATEST(generation, ?), shards = GREATEST(shards, ?)
    WHERE id = 1 AND (generation < ? OR shards < ?)`,
    [generation, generation, shards, generation, shards],
    { signal },
  );
  return result.affectedRows > 0;
}
