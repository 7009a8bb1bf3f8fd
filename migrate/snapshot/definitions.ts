import { literal, literals, qualified, quoted } from '../../import/names.ts';
import { type Fingerprints, OBJECTS } from '../../servers/mysql/fingerprints.ts';
import type { MigrationSession } from '../session.ts';

/** A hash of a group's values that ignores their order. Unlike with XOR, duplicates do not cancel. */
export const sumOfHashes = (value: string): string =>
  `SUM(CAST(CONV(LEFT(SHA2(${value}, 256), 16), 16, 10) AS UNSIGNED))`;

const ofTable = (kind: string, view: string, columns: string, db = 'TABLE_SCHEMA') => ({
  kind: `${kind} of table`,
  view,
  db,
  name: 'TABLE_NAME',
  columns,
});

/** Its literals change their character set whenever MySQL parses it again. */
const expression = (column: string): string =>
  `REGEXP_REPLACE(CONVERT(${column} USING utf8mb4), ${literal(String.raw`\b_[a-z\d]+(?=\\?')|[^ -~]`)}, '')`;

/** The same time zone can have another name on the destination. */
const FIRST_RUN = "CONVERT_TZ(IFNULL(STARTS, EXECUTE_AT), TIME_ZONE, '+00:00')";

/** SHOW CREATE TABLE differs between versions, and does not read from a snapshot. */
const PARTS = [
  ...OBJECTS.map((part) => ({
    ...part,
    // A body that was sent in a query with several statements can include its delimiter. Only
    // its end is searched, because of `regexp_time_limit`.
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
    // Tables from before 8.0.19 keep their display widths. A constant TIMESTAMP default is shown in
    // the time zone of the session that last altered the table.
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
 * Fingerprints everything but rows, alike on all versions. information_schema reads the data
 * dictionary from the session's snapshot, so later DDL does not show.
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
      // The column types of a view are derived, and not alike by all versions.
      if (kind.endsWith('table') && found.has(`view ${object}`)) continue;
      const what = `${kind} ${object}`;
      found.set(what, `${found.get(what) ?? ''} ${row.hash}`);
    }
  }
  return found;
}
