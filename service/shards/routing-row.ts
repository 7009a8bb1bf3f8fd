import {
  type Client,
  type DriverError,
  type Migration,
  systemClock,
} from '../../common/mysql-client/index.ts';

/*
 * Each shard has one row in `shard_routing`. The row records the number of shards, and the version
 * of the shard map, which assigns each idempotency key to a shard (see map.ts).
 */

/** The content of a shard's row in `shard_routing`. Neither number ever decreases. */
export interface Routing {
  /**
   * The total number of shards, as recorded on this shard. A new shard receives no rows until the
   * recorded number includes it.
   */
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
 * How long the previous shard is still searched for an idempotency key after a new shard has taken
 * over the key. This is the keys' 24-hour retention plus one hour.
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
 * Builds SQL that rejects an insert that was routed with a stale shard map (the assignment of
 * idempotency keys to shards). The SQL locks the `shard_routing` row, so the shard's keys cannot be
 * reassigned until the insert commits.
 * `generation` is the map version used for routing. A version newer than the shard's own is
 * accepted: had the shard lost any keys, its own version would have been raised too.
 */
export const guardFor = (shard: number, generation: number): string =>
  `CALL check_routing_v1(${shard}, ${generation})`;

/** Whether the error means that an insert was routed with an older shard map than the shard has. */
export const isStaleMap = (error: unknown): boolean =>
  error instanceof Error && error.message === STALE_MAP;

export interface RoutingRow extends Routing {
  readonly shard: number;
  /**
   * The remaining time during which idempotency keys that moved to a new shard may still be stored
   * on their previous shard.
   */
  readonly lookupMs: number;
}

/**
 * Reads the `shard_routing` row from the primary, which shows only commits that a replica has
 * acknowledged.
 * @returns undefined if the `shard_routing` table or its row does not exist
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
 * Returns the number of shards recorded in the database. The number never decreases, so a value
 * above 1 is accepted from any member. A value of 1 may be stale, so it is accepted only from the
 * primary.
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
 * Raises the shard count and the shard map's version (`generation`) in a shard's `shard_routing`
 * row. Each version reassigns some idempotency keys from an existing shard to a new shard, and
 * takes effect when this update commits on the existing shard. All earlier versions must already be
 * in effect.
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
