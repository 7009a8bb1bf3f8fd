import { type Client, type Migration, systemClock } from '../../common/mysql-client/index.ts';
import { TABLES } from '../../common/names.ts';
import { LIST_TRIGGERS } from '../cache/coverage.ts';
import { idRange } from './map.ts';
import { readRouting, routingMigration } from './routing-row.ts';

const TABLE = TABLES.property;
const QUERY_MS = 5000;
const RETRY_MS = 200;

const NEXT_ID = `SET information_schema_stats_expiry = 0;
  SELECT COALESCE(auto_increment, 1) AS next FROM information_schema.tables
  WHERE table_schema = DATABASE() AND table_name = '${TABLE}'`;

/** Thrown when a cluster's existing data conflicts with the shard number that it was given. */
export class NotThisShard extends Error {
  override name = 'NotThisShard';
}

/**
 * Triggers that reject IDs outside the shard's range. The API derives a row's shard from the ID, so
 * a row with an out-of-range ID would appear in lists, but could not be fetched by ID.
 */
function rangeTriggers(shard: number): Readonly<Record<string, string>> {
  const { first, last } = idRange(shard);
  const refuse = (condition: string): string =>
    `ON ${TABLE} FOR EACH ROW BEGIN IF ${condition}NEW.id NOT BETWEEN ${first} AND ${last} THEN
      SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT =
        'Shard ${shard} has the ids ${first} to ${last}. After TRUNCATE, restart holdfast';
    END IF; END`;
  return {
    // Check an explicit ID in a BEFORE trigger, because inserting too high an ID would move
    // AUTO_INCREMENT out of the shard's range.
    [`${TABLE}_range_given`]: `BEFORE INSERT ${refuse('NEW.id <> 0 AND ')}`,
    [`${TABLE}_range_generated`]: `AFTER INSERT ${refuse('')}`,
    [`${TABLE}_range_update`]: `BEFORE UPDATE ${refuse('')}`,
  };
}

async function inspect(db: Client, signal: AbortSignal) {
  for (;;) {
    const { pool } = await db.topology.waitForPrimary(signal);
    try {
      const { sets } = await pool.run(`${NEXT_ID}; ${LIST_TRIGGERS}`, [], { deadlineMs: QUERY_MS });
      const triggers = new Set(sets[1]?.map(({ name }) => String(name)));
      return { nextId: Number(sets[0]?.[0]?.['next']), triggers, row: await readRouting(db) };
    } catch {
      await systemClock.sleep(RETRY_MS, signal);
    }
  }
}

/**
 * Returns the schema migrations that turn a cluster into a shard, or restore the shard's ID range
 * after a TRUNCATE. The API's tables must already exist.
 * @throws NotThisShard if the cluster's data conflicts with the shard number
 */
export async function shardMigrations(
  db: Client,
  shard: number,
  signal: AbortSignal,
): Promise<readonly Migration[]> {
  const { first, last } = idRange(shard);
  const { nextId, triggers, row } = await inspect(db, signal);
  if (row !== undefined && row.shard !== shard)
    throw new NotThisShard(
      `Shard ${shard} has the data of shard ${row.shard}. Correct its addresses or its data directory.`,
    );
  if (nextId > last)
    throw new NotThisShard(
      `Table ${TABLE} has used ids up to ${nextId - 1}, but those of shard ${shard} end at ${last}. ` +
        'Give those rows smaller ids, and lower AUTO_INCREMENT.',
    );
  const statements = [
    ...(nextId < first ? [`ALTER TABLE ${TABLE} AUTO_INCREMENT = ${first}`] : []),
    ...Object.entries(rangeTriggers(shard))
      .filter(([name]) => !triggers.has(name))
      .map(([name, body]) => `CREATE TRIGGER IF NOT EXISTS ${name} ${body}`),
  ];
  const range = { name: `${TABLE}-range-${new Date().toISOString()}`, statements };
  // Create the row in the routing table last, because that row enables inserts on this shard.
  return [...(statements.length > 0 ? [range] : []), routingMigration(shard)];
}
