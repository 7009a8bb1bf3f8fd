import {
  type Fingerprints,
  OBJECTS,
} from '../../../common/servers/mysql/fingerprints/fingerprints.ts';
import { literal, literals, qualified, quoted } from '../../../common/sql/quote.ts';
import type { MigrationSession } from '../session.ts';

/**
 * An SQL aggregate that hashes values regardless of their order. Unlike with XOR, duplicates do not
 * cancel out.
 */
const sumOfHashes = (value: string): string =>
  `SUM(CAST(CONV(LEFT(SHA2(${value}, 256), 16), 16, 10) AS UNSIGNED))`;

const ofTable = (kind: string, view: string, columns: string, db = 'TABLE_SCHEMA') => ({
  kind: `${kind} of table`,
  view,
  db,
  name: 'TABLE_NAME',
  columns,
});

/**
 * Strips character set introducers (such as `_utf8mb4`) and non-ASCII text from an expression
 * before comparison. Those parts can differ between servers, because MySQL changes the character
 * set of string literals when it reparses an expression.
 */
const expression = (column: string): string =>
  `REGEXP_REPLACE(CONVERT(${column} USING utf8mb4), ${literal(String.raw`\b_[a-z\d]+(?=\\?')|[^ -~]`)}, '')`;

/**
 * The time of a scheduled event's first run, in UTC. This time is compared instead of the event's
 * time zone, because the two servers can have different names for the same zone.
 */
const FIRST_RUN = "CONVERT_TZ(IFNULL(STARTS, EXECUTE_AT), TIME_ZONE, '+00:00')";

/**
 * The information_schema columns to hash. SHOW CREATE TABLE is unsuitable: its output differs
 * between MySQL versions, and is not read from the transaction's snapshot.
 */
const PARTS = [
  ...OBJECTS.map((part) => ({
    ...part,
    // Strip the trailing semicolon, which MySQL can keep in the body of a stored program that was
    // created by a multi-statement query. Search only the last 99 characters, to stay within
    // `regexp_time_limit`.
    columns: part.columns.replace('TIME_ZONE', FIRST_RUN).replace(
      /\w+_DEFINITION|ACTION_STATEMENT/,
      (body) => `CONCAT(LEFT(${body}, CHAR_LENGTH(${body}) - 99),
        REGEXP_REPLACE(RIGHT(${body}, 99), '[;[:space:]]+$', ''))`,
    ),
  })),
  ofTable('options', 'TABLES', 'ENGINE, TABLE_COLLATION, TABLE_COMMENT'),
  ofTable(
    'columns',
    'COLUMNS',
    // Leave out two details that can differ between equal tables. Integer display widths survive in
    // tables created before MySQL 8.0.19. A constant TIMESTAMP default is shown in the time zone of
    // the session that last altered the table.
    `ORDINAL_POSITION, COLUMN_NAME, IS_NULLABLE, COLLATION_NAME, EXTRA, SRS_ID,
      REGEXP_REPLACE(COLUMN_TYPE, '^([a-z]*int|year)[(][0-9]+[)](?!.*zerofill)', '$1'),
      CASE WHEN EXTRA LIKE 'DEFAULT_GENERATED%' THEN ${expression('COLUMN_DEFAULT')}
        WHEN DATA_TYPE = 'timestamp' THEN ISNULL(COLUMN_DEFAULT) ELSE HEX(COLUMN_DEFAULT) END,
      COLUMN_COMMENT, ${expression('GENERATION_EXPRESSION')}`,
  ),
  ofTable(
    'indexes',
    'STATISTICS',
    `INDEX_NAME, NON_UNIQUE, SEQ_IN_INDEX, COLUMN_NAME, COLLATION, SUB_PART, INDEX_TYPE, IS_VISIBLE,
      ${expression('EXPRESSION')}`,
  ),
  ofTable(
    'partitions',
    'PARTITIONS',
    `PARTITION_NAME, SUBPARTITION_NAME, PARTITION_METHOD, SUBPARTITION_METHOD, PARTITION_EXPRESSION,
      SUBPARTITION_EXPRESSION, PARTITION_DESCRIPTION`,
  ),
  ofTable('constraints', 'TABLE_CONSTRAINTS', 'CONSTRAINT_NAME, CONSTRAINT_TYPE, ENFORCED'),
  ofTable(
    'constraints',
    'KEY_COLUMN_USAGE',
    `CONSTRAINT_NAME, ORDINAL_POSITION, LOWER(COLUMN_NAME), REFERENCED_TABLE_SCHEMA,
      REFERENCED_TABLE_NAME, LOWER(REFERENCED_COLUMN_NAME)`,
  ),
  ofTable(
    'constraints',
    'REFERENTIAL_CONSTRAINTS',
    "CONSTRAINT_NAME, REPLACE(CONCAT(UPDATE_RULE, DELETE_RULE), 'NO ACTION', 'RESTRICT')",
    'CONSTRAINT_SCHEMA',
  ),
  {
    kind: 'check constraint',
    view: 'CHECK_CONSTRAINTS',
    db: 'CONSTRAINT_SCHEMA',
    name: 'CONSTRAINT_NAME',
    columns: expression('CHECK_CLAUSE'),
  },
];

/**
 * Fingerprints all definitions, with the same result on every MySQL version. information_schema
 * reads the data dictionary from the session's snapshot, so later DDL is not visible.
 */
export async function definitionsOf(
  session: MigrationSession,
  databases: readonly string[],
): Promise<Fingerprints> {
  const found = new Map<string, string>();
  for (const { kind, view, db, name, columns } of PARTS) {
    const hash = sumOfHashes(`REPLACE(JSON_ARRAY(${columns}), 'utf8mb3', 'utf8')`);
    const rows = await session.query<{ db: string; name: string | null; hash: string }>(
      `SELECT ${db} AS db, ${name} AS name, ${hash} AS hash FROM information_schema.${view}
        WHERE ${db} IN ${literals(databases)} GROUP BY 1, 2`,
    );
    for (const row of rows) {
      const object = row.name === null ? quoted(row.db) : qualified(row.db, row.name);
      // Skip a view's columns, because MySQL versions derive their types differently.
      if (kind.endsWith('table') && found.has(`view ${object}`)) continue;
      const what = `${kind} ${object}`;
      found.set(what, `${found.get(what) ?? ''} ${row.hash}`);
    }
  }
  return found;
}
