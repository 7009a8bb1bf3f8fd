import { TABLES } from '../../common/names.ts';
import {
  type Position,
  type Primary,
  type Row,
  type Topology,
  countTaggedIn,
  highestNumber,
  withTagged,
} from '../../mysql-client/index.ts';
import type { Change } from './changes.ts';
import { withCommitting } from './committing.ts';
import { LIST_TRIGGERS } from './coverage.ts';
import type { Gap } from './numbers.ts';

/** A table whose changes are followed. It has a whole number `id`, which MySQL gives its rows. */
export interface FollowedTable {
  readonly table: string;
  /**
   * SQL for what the table's list is sorted by, as a whole number from 0, where `ROW.` stands for
   * the row: `COALESCE(ROW.sold_time + 0, 0)`.
   */
  readonly order: string;
}

/**
 * The changes of all followed tables, apart from rows that were created with an id of MySQL's
 * choice.
 */
export const FEED_TABLE = `CREATE TABLE IF NOT EXISTS ${TABLES.change} (
  number BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY,
  table_name VARCHAR(64) CHARACTER SET ascii NOT NULL,
  id BIGINT UNSIGNED NOT NULL,
  was BIGINT UNSIGNED NULL COMMENT 'place in the list before; NULL: the row was created',
  becomes BIGINT UNSIGNED NULL COMMENT 'place in the list after; NULL: the row was deleted'
)`;

/**
 * Triggers that write the changes of a table into the feed, in the transaction of the change, also
 * when that is made by hand. TRUNCATE fires none. A new row with an id of MySQL's choice needs no
 * entry: its id is the highest, by which it is found in the table itself. So adding many rows at
 * once stays as fast as without triggers.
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
    // Without BEGIN and END, MySQL keeps the semicolon behind it, and no dump can be imported.
    `CREATE TRIGGER ${table}_${name} ${when} ON \`${table}\` FOR EACH ROW BEGIN ${action} END`,
  ];
  return [
    // Before an INSERT the id is 0 where MySQL is going to choose it.
    trigger('insert', 'BEFORE INSERT', `IF NEW.id <> 0 THEN ${created} END IF;`),
    trigger('first', 'AFTER INSERT', `IF NEW.id = 1 THEN ${created} END IF;`),
    // A row that gets another id counts as deleted and created.
    trigger(
      'update',
      'AFTER UPDATE',
      `IF NEW.id = OLD.id THEN ${updated} ELSE ${deleted} ${created} END IF;`,
    ),
    trigger('delete', 'AFTER DELETE', deleted),
  ].flat();
}

/** After a TRUNCATE, ids start at 1 again. The trigger `first` reports that row. */
export const isFirstRow = ({ id, from }: Change): boolean => id === 1 && from === undefined;

/** Where changes are read, by numbers that grow but become visible out of order. */
export interface ChangeSource {
  readonly table: string;
  /** The column with the number. */
  readonly number: string;
  /** SQL for the columns of {@link FEED_TABLE}. */
  readonly columns: string;
}

/** The feed itself, and new rows in each of the tables. */
export const changeSources = (tables: readonly FollowedTable[]): readonly ChangeSource[] => [
  { table: TABLES.change, number: 'number', columns: 'number, table_name, id, was, becomes' },
  ...tables.map(({ table, order }) => ({
    table,
    number: 'id',
    columns: `id AS number, '${table}' AS table_name, id, NULL AS was,
      ${order.replaceAll('ROW.', '')} AS becomes`,
  })),
];

/** A change with its number in the feed. */
export type NumberedChange = Change & { readonly number: number };

/** What there was when the feed was read. */
export interface FeedResult {
  /** Of each source, ascending by number. */
  readonly changes: readonly (readonly NumberedChange[])[];
  /** The database's triggers, listed after {@link before}. */
  readonly triggers: readonly Row[];
  /** The primary's position before they were read: no change up to it is missing. */
  readonly before: Position;
  /** Its position afterwards. */
  readonly after: Position;
  /**
   * All changes were committed there or earlier. It may be later than {@link after}: others see a
   * change a moment before the position tells of it.
   */
  readonly latest: Position;
}

/** What is asked of a source: all behind a number, and what has arrived in the gaps before it. */
export interface FeedQuery {
  readonly source: ChangeSource;
  readonly last: number;
  readonly gaps: readonly Gap[];
  /** The most changes to be read, newest first. */
  readonly most: number;
}

/** Changes that are deleted at once. */
const PURGED_AT_ONCE = 10_000;
/** Changes that are kept in the table. */
const KEPT = 100_000;
/** Milliseconds for one look at the feed. */
const READ_MS = 400;
/** Milliseconds that a replica has to say whom it follows. */
const FOLLOWER_MS = 200;
/** Milliseconds for deleting old changes. */
const PURGE_MS = 2000;

/** Transactions that are being committed. They leave this list when they are in the position. */
const COMMITTING = 'SELECT @@global.gtid_owned AS owned';
const POSITION = `SELECT @@server_uuid AS serverUuid, @@global.gtid_executed AS executed,
  @@global.read_only + @@global.offline_mode AS barred`;

/**
 * Reads what is new.
 * @throws when the primary does not answer in time, or is none any more
 */
export async function readFeed(
  primary: Primary,
  requests: readonly FeedQuery[],
): Promise<FeedResult> {
  const selects = requests.map(({ source: { table, number, columns }, gaps, most }) => {
    const where = [`${number} > ?`, ...gaps.map(() => `${number} BETWEEN ? AND ?`)].join(' OR ');
    return `SELECT ${columns} FROM \`${table}\` WHERE ${where}
      ORDER BY ${number} DESC LIMIT ${most}`;
  });
  const values = requests.flatMap(({ last, gaps }) => [last, ...endsOf(gaps)]);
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

/** Shows what no trigger tells: that a table was emptied by TRUNCATE, or replaced. */
export interface TableState {
  readonly createdAt: string;
  /** The number that its next row gets. */
  readonly next: number;
  /** A foreign key can change or delete its rows. */
  readonly cascades: boolean;
}

/** @returns the state of each table, by its name */
export async function readTables(
  primary: Primary,
  tables: readonly string[],
): Promise<ReadonlyMap<string, TableState>> {
  // By default MySQL answers with values that are up to a day old.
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

/** Gaps that are looked at in one question. MySQL needs up to 0.2 ms for each. */
const GAPS_AT_ONCE = 500;

/**
 * Finds the gaps that may still be filled: an open transaction has written a row there. Only a
 * read of what is not committed shows it. Of very many gaps, the next call looks at the rest.
 */
export async function openGaps(
  primary: Primary,
  { table, number }: ChangeSource,
  gaps: readonly Gap[],
): Promise<readonly Gap[]> {
  const asked = gaps.slice(0, GAPS_AT_ONCE);
  const row = `SELECT 1 FROM \`${table}\` WHERE ${number} BETWEEN ? AND ?`;
  const sql = `SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED;
    ${asked.map(() => `SELECT EXISTS (${row}) AS is_open`).join(' UNION ALL ')}`;
  const { sets } = await primary.pool.run(sql, endsOf(asked), { deadlineMs: READ_MS });
  const isOpen = (index: number): boolean => Number(sets[0]?.[index]?.['is_open']) === 1;
  return gaps.filter((_, index) => index >= GAPS_AT_ONCE || isOpen(index));
}

/** Deletes changes that every process has seen long ago. */
export async function purgeFeed(primary: Primary, last: number): Promise<void> {
  const sql = `DELETE FROM ${TABLES.change} WHERE number <= ?
    ORDER BY number LIMIT ${PURGED_AT_ONCE}`;
  await primary.writes.run(sql, [Math.max(0, last - KEPT)], { deadlineMs: PURGE_MS });
}

/** `SERVICE_STATE` is OFF on a replica that was taken from its primary. */
const RECEIVER = `SELECT SERVICE_STATE AS state, SOURCE_UUID AS source
  FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''`;

/** Asks all replicas, and counts those that receive from the primary now. */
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
