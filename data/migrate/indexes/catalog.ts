import { literal, literals, qualified, quoted } from '../../../common/sql/quote.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import type { MigrationSession } from '../session.ts';

export interface Index {
  readonly name: string;
  /** The key parts as SQL. An expression is `?`. */
  readonly parts: readonly string[];
  /** Everything besides the name and the key parts, for comparisons. */
  readonly options: string;
  /** Whether it is nonunique and on whole columns, like those that MySQL adds for foreign keys. */
  readonly isPlain: boolean;
  readonly isVisible: boolean;
}

type Row = Record<'db' | 'tbl' | 'name' | 'options' | 'plain' | 'visible' | 'suffix', string> & {
  readonly col: string | null;
};

function indexOf(name: string, rows: readonly Row[]): Index {
  return {
    name,
    parts: rows.map(({ col, suffix }) => (col === null ? '?' : quoted(col.toLowerCase()) + suffix)),
    options: rows.map(({ options }) => options).join(),
    isPlain: rows.every(({ plain }) => plain === '1'),
    isVisible: rows.every(({ visible }) => visible === 'YES'),
  };
}

/** Reads the indexes of all tables, or of those with one name. The keys are the tables' paths. */
export async function indexesIn(
  session: MigrationSession,
  databases: readonly string[],
  table?: string,
): Promise<ReadonlyMap<string, readonly Index[]>> {
  const rows = await session.query<Row>(`SELECT TABLE_SCHEMA AS db, TABLE_NAME AS tbl,
      INDEX_NAME AS name, COLUMN_NAME AS col, IS_VISIBLE AS visible,
      CONCAT(IFNULL(CONCAT('(', SUB_PART, ')'), ''), IF(COLLATION = 'D', ' DESC', '')) AS suffix,
      JSON_ARRAY(NON_UNIQUE, INDEX_TYPE, IS_VISIBLE) AS options,
      NON_UNIQUE AND INDEX_TYPE = 'BTREE' AND COLLATION = 'A' AND SUB_PART IS NULL
        AND EXPRESSION IS NULL AND INDEX_COMMENT = '' AS plain
    FROM information_schema.STATISTICS WHERE TABLE_SCHEMA IN ${literals(databases)}
      ${table === undefined ? '' : `AND TABLE_NAME = ${literal(table)}`} ORDER BY SEQ_IN_INDEX`);
  const tables = new Map<string, readonly Index[]>();
  for (const [path, ofTable] of Map.groupBy(rows, ({ db, tbl }) => qualified(db, tbl))) {
    const byName = [...Map.groupBy(ofTable, ({ name }) => name)];
    tables.set(
      path,
      byName.map(([name, parts]) => indexOf(name, parts)),
    );
  }
  return tables;
}

export const indexesOf = async (
  session: MigrationSession,
  table: Named,
): Promise<readonly Index[]> =>
  [...(await indexesIn(session, [table.database], table.name)).values()].flat();

/** Reads the columns of each foreign key of a table, in the form of {@link Index.parts}. */
export async function foreignKeysOf(
  session: MigrationSession,
  table: Named,
): Promise<readonly (readonly string[])[]> {
  const rows = await session.query<Record<'name' | 'col', string>>(`SELECT CONSTRAINT_NAME AS name,
      COLUMN_NAME AS col FROM information_schema.KEY_COLUMN_USAGE
    WHERE TABLE_SCHEMA = ${literal(table.database)} AND TABLE_NAME = ${literal(table.name)}
      AND REFERENCED_TABLE_NAME IS NOT NULL ORDER BY ORDINAL_POSITION`);
  return [...Map.groupBy(rows, ({ name }) => name).values()].map((columns) =>
    columns.map(({ col }) => quoted(col.toLowerCase())),
  );
}
