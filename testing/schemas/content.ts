import type { Connection } from 'mysql2/promise';
import { literal, qualified, quoted } from '../../common/sql/quote.ts';

/* Reads a database as a client does, without any of the code with which holdfast compares tables. */

/** The sorted lines that describe each table and view: its rows, columns, indexes and triggers. */
export type Content = ReadonlyMap<string, readonly string[]>;

type Row = readonly string[];
type Select = (sql: string) => Promise<readonly Row[]>;

/**
 * The columns of each information_schema table to compare. The first is the table's name.
 * It shows a TIMESTAMP default in the time zone of whoever created it, so that is read with DEFAULT().
 */
const CATALOG = {
  column: `table_name, column_name, ordinal_position, data_type, column_default IS NULL OR extra LIKE '%GENERATED%',
    REGEXP_REPLACE(extra, 'DEFAULT_GENERATED ?', ''), IF(data_type = 'timestamp', '', column_default), column_type, collation_name,
    is_nullable, column_comment, srs_id FROM information_schema.columns WHERE table_schema`,
  index: `table_name, index_name, index_type, column_name, expression LIKE '% array)', seq_in_index, non_unique, sub_part, collation, is_visible
    FROM information_schema.statistics WHERE table_schema`,
  partition: `table_name, partition_name, subpartition_name, partition_method, partition_description
    FROM information_schema.partitions WHERE partition_name IS NOT NULL AND table_schema`,
  check: `table_name, enforced FROM information_schema.table_constraints WHERE constraint_type = 'CHECK' AND table_schema`,
  'foreign key': `table_name, constraint_name, referenced_table_name, update_rule, delete_rule
    FROM information_schema.referential_constraints WHERE constraint_schema`,
  trigger: `event_object_table, trigger_name, action_order, action_statement, sql_mode
    FROM information_schema.triggers WHERE trigger_schema`,
};

/** Shows what MySQL's text for a value leaves out, too. */
function expressionsFor(value: string, type = ''): readonly string[] {
  if (type === 'float') return [`${value} * 1e0`];
  if (type === 'enum' || type === 'set') return [value, `${value} + 0`];
  if (type !== 'json') return [value];
  return [
    value,
    ...['$[0]', '$[1]', '$[2]', '$.a'].map(
      (path) => `JSON_TYPE(JSON_EXTRACT(${value}, '${path}'))`,
    ),
  ];
}

const shown = (value: string): string =>
  `IF(LENGTH(${value}) > 100, CAST(SHA2(CAST(${value} AS BINARY), 224) AS BINARY), CAST(${value} AS BINARY))`;

const MATCH = 'full-text match of ';

/** Finds rows through each index, whose entries can differ although the rows are equal. */
async function entries(
  select: Select,
  path: string,
  indexes: readonly Row[],
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const [, name = '', type, column = '', isMultiValued, position] of indexes) {
    if (position !== '1' || type === 'SPATIAL' || isMultiValued === '1') continue;
    if (type === 'FULLTEXT') {
      const found = await select(
        `SELECT DISTINCT n FROM ${path} WHERE MATCH (${quoted(column)}) AGAINST ('the book' IN BOOLEAN MODE)`,
      );
      lines.push(...found.map(([n]) => `${MATCH}${name}: row ${n}`));
      continue;
    }
    // At READ UNCOMMITTED, InnoDB skips an entry that does not match the value that it computes now.
    const [[count] = []] = await select(
      `HANDLER ${path} OPEN AS h; HANDLER h READ ${quoted(name)} FIRST WHERE (@n := @n + 1) < 0; HANDLER h CLOSE; SELECT @n, @n := 0`,
    );
    lines.push(`entries of ${name}: ${count}`);
  }
  return lines;
}

async function rowsOf(
  select: Select,
  path: string,
  columns: readonly Row[],
): Promise<readonly string[]> {
  const values = columns.flatMap(([, name = '', , type]) => expressionsFor(quoted(name), type));
  const defaults = columns.flatMap(([, name = '', , type, lacksLiteral]) =>
    lacksLiteral === '1' ? [] : expressionsFor(`DEFAULT(${quoted(name)})`, type),
  );
  const lines = async (
    kind: string,
    list: readonly string[],
    limit: number,
  ): Promise<readonly string[]> =>
    (await select(`SELECT ${list.map(shown).join()} FROM ${path} LIMIT ${limit}`)).map(
      (row) => `${kind} ${JSON.stringify(row)}`,
    );
  return [
    ...(await lines('row', values, 1e6)),
    ...(await lines('defaults', ['1', ...defaults], 1)),
  ];
}

/** @param root a connection that allows several statements in a query */
export async function contentOf(root: Connection, database: string): Promise<Content> {
  const selectAs =
    (encoding: 'utf8' | 'latin1'): Select =>
    async (sql) => {
      const [result] = await root.query({
        sql,
        rowsAsArray: true,
        typeCast: (field) => field.buffer()?.toString(encoding) ?? 'NULL',
      });
      return (sql.startsWith('HANDLER') ? (result as unknown[]).at(-1) : result) as readonly Row[];
    };
  // An error is content too: a view or a virtual column can fail on both servers.
  const select: Select = (sql) =>
    selectAs('latin1')(sql).catch((error: { errno?: number; fatal?: boolean }) => {
      if (error.fatal === true || error.errno === undefined) throw error;
      return root
        .query('HANDLER h CLOSE')
        .catch(() => undefined)
        .then(() => [[`error ${error.errno}`]]);
    });
  await root.query(
    "SET time_zone = '+00:00', sql_mode = '', transaction_isolation = 'READ-UNCOMMITTED', @n = 0",
  );
  const catalog = new Map<string, ReadonlyMap<string, readonly Row[]>>();
  for (const [kind, query] of Object.entries(CATALOG)) {
    const rows = await selectAs('utf8')(`SELECT ${query} = ${literal(database)}`);
    catalog.set(
      kind,
      Map.groupBy(rows, ([table = '']) => table),
    );
  }
  const content = new Map<string, readonly string[]>();
  for (const [table, columns] of catalog.get('column') ?? []) {
    const path = qualified(database, table);
    const lines = [
      ...[...catalog].flatMap(([kind, tables]) =>
        (tables.get(table) ?? []).map((row) => `${kind} ${JSON.stringify(row.slice(1))}`),
      ),
      ...(await rowsOf(
        select,
        path,
        columns.toSorted((one, other) => Number(one[2]) - Number(other[2])),
      )),
      ...(await entries(select, path, catalog.get('index')?.get(table) ?? [])),
    ];
    content.set(table, lines.sort());
  }
  return content;
}

/** Lists the lines that only one side has, or has more often. */
export function differences(
  expected: readonly string[],
  actual: readonly string[],
): readonly string[] {
  // A stock server's FULLTEXT index lacks the rows of an INSERT IGNORE that went on to skip a duplicate.
  const extra = actual.filter((line) => !line.startsWith(MATCH) || expected.includes(line));
  const missing = expected.filter((line) => {
    const at = extra.indexOf(line);
    return at === -1 || extra.splice(at, 1).length === 0;
  });
  return [
    ...missing.map((line) => `stock:    ${line}`),
    ...extra.map((line) => `holdfast: ${line}`),
  ];
}
