import {
  type Position,
  type Primary,
  type Row,
  type Topology,
  countTaggedIn,
  highestNumber,
  withTagged,
} from '../../common/mysql-client/index.ts';
import { TABLES } from '../../common/names.ts';
import { quoted } from '../../common/sql/quote.ts';
import type { Change } from './changes.ts';
import { withCommitting } from './committing.ts';
import { LIST_TRIGGERS } from './coverage.ts';
import type { Gap } from './numbers.ts';

/** A table that the change feed tracks. It must have an integer AUTO_INCREMENT column `id`. */
export interface FollowedTable {
  readonly table: string;
  /**
   * The SQL expression by which the API sorts the table's rows in a list response. It must yield a
   * non-negative integer. Triggers replace the placeholder `ROW.` with `OLD.` or `NEW.`. Example:
   * `COALESCE(ROW.sold_time + 0, 0)`.
   */
  readonly order: string;
}

/**
 * The change feed table. It records all changes to tracked tables, except inserts with a generated
 * id.
 */
export const FEED_TABLE = `CREATE TABLE IF NOT EXISTS ${TABLES.change} (
  number BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY,
  table_name VARCHAR(64) CHARACTER SET ascii NOT NULL,
  id BIGINT UNSIGNED NOT NULL,
  was BIGINT UNSIGNED NULL COMMENT 'place in the list before; NULL: the row was created',
  becomes BIGINT UNSIGNED NULL COMMENT 'place in the list after; NULL: the row was deleted'
)`;

/**
 * Returns the triggers that record a table's changes in the feed table, in the same transaction.
 * The triggers also capture manual SQL, except TRUNCATE. Inserts with a generated id are not
 * recorded, so bulk inserts stay as fast as without triggers. The feed finds those rows by polling
 * the table for higher ids.
 */
export function feedTriggers({ table, order }: FollowedTable): readonly string[] {
  const before = order.replaceAll('ROW.', 'OLD.');
  const after = order.replaceAll('ROW.', 'NEW.');
  const insert = (values: string): string =>
    `INSERT INTO ${TABLES.change} (table_name, id, was, becomes) VALUES ('${table}', ${values});`;
  const created = insert(`NEW.id, NULL, ${after}`);
  const updated = insert(`NEW.id, ${before}, ${after}`);
  const deleted = insert(`OLD.id, ${before}, NULL`);
  const trigger = (name: string, when: string, action: string): readonly string[] => [
    `DROP TRIGGER IF EXISTS ${table}_${name}`,
    // Wrap the trigger body in BEGIN and END. Otherwise MySQL stores the trailing semicolon, and a
    // dump of the trigger cannot be imported.
    `CREATE TRIGGER ${table}_${name} ${when} ON ${quoted(table)} FOR EACH ROW BEGIN ${action} END`,
  ];
  return [
    // Record only inserts with an explicit id. Before the insert, NEW.id is 0 if MySQL will
    // generate it.
    trigger('insert', 'BEFORE INSERT', `IF NEW.id <> 0 THEN ${created} END IF;`),
    trigger('first', 'AFTER INSERT', `IF NEW.id = 1 THEN ${created} END IF;`),
    // An update that changes the id counts as a delete and an insert.
    trigger(
      'update',
      'AFTER UPDATE',
      `IF NEW.id = OLD.id THEN ${updated} ELSE ${deleted} ${created} END IF;`,
    ),
    trigger('delete', 'AFTER DELETE', deleted),
  ].flat();
}

/**
 * Whether a change inserts the row with id 1. Such an insert can be the sign of a TRUNCATE, which
 * resets AUTO_INCREMENT but fires no trigger.
 */
export const isFirstRow = ({ id, from }: Change): boolean => id === 1 && from === undefined;

/**
 * A table that is polled for changes by sequence number. The numbers increase, but can become
 * visible out of order.
 */
export interface ChangeSource {
  readonly table: string;
  /** The name of the sequence number column. */
  readonly number: string;
  /** The SQL select list that maps this table's rows to the columns of {@link FEED_TABLE}. */
  readonly columns: string;
}

/** The sources to poll: the feed table, and each tracked table for its new rows. */
export const changeSources = (tables: readonly FollowedTable[]): readonly ChangeSource[] => [
  { table: TABLES.change, number: 'number', columns: 'number, table_name, id, was, becomes' },
  ...tables.map(({ table, order }) => ({
    table,
    number: 'id',
    columns: `id AS number, '${table}' AS table_name, id, NULL AS was,
      ${order.replaceAll('ROW.', '')} AS becomes`,
  })),
];

/** A change with its sequence number. */
export type NumberedChange = Change & { readonly number: number };

/** The result of one poll of the change feed. */
export interface FeedResult {
  /** The changes from each source, in ascending order of sequence number. */
  readonly changes: readonly (readonly NumberedChange[])[];
  /** The database's triggers. They are queried after the position {@link before} is read. */
  readonly triggers: readonly Row[];
  /**
   * The primary's replication position before the poll. The poll saw every change committed up to
   * this position.
   */
  readonly before: Position;
  /** The primary's position after the changes were read. */
  readonly after: Position;
  /**
   * An upper bound for the commit positions of all `changes`. The bound may exceed {@link after},
   * because a transaction's rows become visible just before its GTID appears in `gtid_executed`.
   */
  readonly latest: Position;
}

/**
 * A query for the changes in one table: those after sequence number `last`, and those whose numbers
 * earlier polls found missing (`gaps`).
 */
export interface FeedQuery {
  readonly source: ChangeSource;
  readonly last: number;
  readonly gaps: readonly Gap[];
  /** Maximum number of changes to read, newest first. */
  readonly most: number;
}

/** Maximum number of changes deleted per purge. */
const PURGED_AT_ONCE = 10_000;
/** The number of recent changes that a purge keeps. */
const KEPT = 100_000;
/** Timeout for one poll of the change feed. */
const READ_MS = 400;
/** Timeout for querying a replica's replication source. */
const FOLLOWER_MS = 200;
/** Timeout for deleting old changes. */
const PURGE_MS = 2000;

/** Lists the commits in flight. A GTID leaves this list when it enters `gtid_executed`. */
const COMMITTING = 'SELECT @@global.gtid_owned AS owned';
const POSITION = `SELECT @@server_uuid AS serverUuid, @@global.gtid_executed AS executed,
  @@global.read_only + @@global.offline_mode AS barred`;

/**
 * Reads new changes from the primary.
 * @throws when the member times out or is no longer the primary
 */
export async function readFeed(
  primary: Primary,
  queries: readonly FeedQuery[],
): Promise<FeedResult> {
  const selects = queries.map(({ source: { table, number, columns }, gaps, most }) => {
    const where = [`${number} > ?`, ...gaps.map(() => `${number} BETWEEN ? AND ?`)].join(' OR ');
    return `SELECT ${columns} FROM ${quoted(table)} WHERE ${where}
      ORDER BY ${number} DESC LIMIT ${most}`;
  });
  const values = queries.flatMap(({ last, gaps }) => [last, ...endsOf(gaps)]);
  const packet = [POSITION, ...selects, LIST_TRIGGERS, COMMITTING, POSITION].join('; ');
  const { sets } = await primary.pool.run(packet, values, { deadlineMs: READ_MS });
  const after = positionOf(primary, sets.at(-1)?.[0]);
  const owned = String(sets.at(-2)?.[0]?.['owned']);
  const executed = String(sets.at(-1)?.[0]?.['executed']);
  return {
    changes: sets.slice(1, -3).map((rows) => rows.map(toChange).toReversed()),
    triggers: sets.at(-3) ?? [],
    before: positionOf(primary, sets[0]?.[0]),
    after,
    latest: withCommitting(after, { owned, executed }),
  };
}

const endsOf = (gaps: readonly Gap[]): readonly number[] =>
  gaps.flatMap(({ from, to }) => [from, to]);

function positionOf({ epoch, serverUuid, pool }: Primary, row: Row | undefined): Position {
  if (row?.['serverUuid'] !== serverUuid || Number(row['barred']) !== 0)
    throw new Error(`${pool.member.name} is no longer the primary`);
  const executed = String(row['executed']);
  const position = { epoch, serverUuid, n: highestNumber(executed, serverUuid) };
  return withTagged(position, countTaggedIn(executed, serverUuid));
}

const toChange = (row: Row): NumberedChange => ({
  number: Number(row['number']),
  table: String(row['table_name']),
  id: Number(row['id']),
  ...(row['was'] === null ? {} : { from: Number(row['was']) }),
  ...(row['becomes'] === null ? {} : { to: Number(row['becomes']) }),
});

/** Table metadata that reveals changes which fire no trigger: TRUNCATE, or replacing the table. */
export interface TableState {
  readonly createdAt: string;
  /** The table's next AUTO_INCREMENT value. */
  readonly next: number;
  /** Whether a foreign key can change or delete the table's rows. */
  readonly cascades: boolean;
}

/** @returns the state of each table, by its name */
export async function readTables(
  primary: Primary,
  tables: readonly string[],
): Promise<ReadonlyMap<string, TableState>> {
  // Disable the cache of table statistics, whose values can be a day old by default.
  const sql = `SET information_schema_stats_expiry = 0;
    SELECT table_name AS name, create_time AS createdAt, COALESCE(auto_increment, 1) AS next
    FROM information_schema.tables WHERE table_schema = DATABASE() AND table_name IN (?);
    SELECT table_name AS name FROM information_schema.referential_constraints
    WHERE constraint_schema = DATABASE()
      AND (update_rule IN ('CASCADE', 'SET NULL') OR delete_rule IN ('CASCADE', 'SET NULL'))`;
  const { sets } = await primary.pool.run(sql, [tables], { deadlineMs: READ_MS });
  const cascading = new Set(sets[1]?.map(({ name }) => name));
  return new Map(
    sets[0]?.map(({ name, createdAt, next }) => [
      String(name),
      { createdAt: String(createdAt), next: Number(next), cascades: cascading.has(name) },
    ]),
  );
}

/** Maximum number of gaps checked per query. MySQL needs up to 0.2 ms for each. */
const GAPS_AT_ONCE = 500;

/**
 * Returns the gaps (missing sequence numbers in the change feed) that an open transaction may still
 * fill. The query uses READ UNCOMMITTED to see the rows of such transactions. Only the first {@link
 * GAPS_AT_ONCE} gaps are checked; all further gaps are returned as if they were still open.
 */
export async function openGaps(
  primary: Primary,
  { table, number }: ChangeSource,
  gaps: readonly Gap[],
): Promise<readonly Gap[]> {
  const checked = gaps.slice(0, GAPS_AT_ONCE);
  const row = `SELECT 1 FROM ${quoted(table)} WHERE ${number} BETWEEN ? AND ?`;
  const sql = `SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED;
    ${checked.map(() => `SELECT EXISTS (${row}) AS is_open`).join(' UNION ALL ')}`;
  const { sets } = await primary.pool.run(sql, endsOf(checked), { deadlineMs: READ_MS });
  const isOpen = (index: number): boolean => Number(sets[0]?.[index]?.['is_open']) === 1;
  return gaps.filter((_, index) => index >= GAPS_AT_ONCE || isOpen(index));
}

/**
 * Deletes changes that every process has seen long ago.
 * @returns whether more of them may remain
 */
export async function purgeFeed(primary: Primary, last: number): Promise<boolean> {
  const sql = `DELETE FROM ${TABLES.change} WHERE number <= ?
    ORDER BY number LIMIT ${PURGED_AT_ONCE}`;
  const values = [Math.max(0, last - KEPT)];
  const { affectedRows } = await primary.writes.run(sql, values, { deadlineMs: PURGE_MS });
  return affectedRows === PURGED_AT_ONCE;
}

/** Queries the replication receiver. `SERVICE_STATE` is OFF on a replica that was detached. */
const RECEIVER = `SELECT SERVICE_STATE AS state, SOURCE_UUID AS source
  FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''`;

/** Counts the replicas that currently replicate from the primary, by querying each of them. */
export async function followers(topology: Topology): Promise<number> {
  const primary = topology.primary();
  const responses = await Promise.allSettled(
    topology.replicas().map(async (pool) => {
      const { sets } = await pool.run(RECEIVER, [], { deadlineMs: FOLLOWER_MS });
      const [row] = sets[0] ?? [];
      return row?.['state'] === 'ON' && row['source'] === primary?.serverUuid;
    }),
  );
  return responses.filter((response) => response.status === 'fulfilled' && response.value).length;
}
