import { quoted } from '../../../common/sql/quote.ts';
import type { KeylessTable } from '../../decide/inspection.ts';
import { addKeyStatement } from '../add-key.ts';
import { errnoOf, type Row } from '../session.ts';

type Run = (sql: string) => Promise<readonly Row[]>;

/** Smaller tables are not reported, because a replica scans them in a few milliseconds. */
const LARGE_ROWS = 10_000;
/** The most tables to report, which bounds the size of the status and the number of time series. */
const REPORTED = 10;

/**
 * A SELECT with a 2 s timeout. Reading a table's statistics blocks while another session has an
 * exclusive metadata lock on the table. The timeout keeps that wait from holding up the operator's
 * checks of the member.
 */
const SELECT = 'SELECT /*+ MAX_EXECUTION_TIME(2000) */';

/** Encodes a string as a hex literal, which has the same meaning in every `sql_mode`. */
const literal = (text: unknown): string =>
  `_utf8mb3 X'${Buffer.from(String(text)).toString('hex')}'`;

/**
 * Lists the largest tables that have no key by which a replica could look up a row, largest first.
 * @param candidates `db` and `name` of each table without a PRIMARY KEY constraint
 * @returns undefined when MySQL returns an error, such as a timeout
 */
export async function readKeylessTables(
  run: Run,
  candidates: readonly Row[],
): Promise<readonly KeylessTable[] | undefined> {
  if (candidates.length === 0) return [];
  const names = candidates.map(({ db, name }) => `(${literal(db)}, ${literal(name)})`);
  try {
    // Request fresh statistics, because TABLE_ROWS is cached for a day by default.
    await run('SET SESSION information_schema_stats_expiry = 0');
    const sizes = await run(`${SELECT} TABLE_SCHEMA AS db, TABLE_NAME AS name, TABLE_ROWS AS size
      FROM information_schema.tables WHERE (TABLE_SCHEMA, TABLE_NAME) IN (${names.join(', ')})`);
    const large = sizes
      .filter(({ size }) => Number(size) >= LARGE_ROWS)
      .toSorted((a, b) => Number(b['size']) - Number(a['size']));
    const tables: KeylessTable[] = [];
    for (const candidate of large) {
      const table = await describe(run, candidate);
      if (table !== undefined) tables.push(table);
      if (tables.length === REPORTED) break;
    }
    return tables;
  } catch (error) {
    if ((errnoOf(error) ?? 0) > 0) return undefined;
    throw error;
  }
}

/** Replaces control characters, because the names are printed in terminals. */
const printable = (text: string): string => text.replaceAll(/\p{Cc}/gu, '\uFFFD');

async function describe(run: Run, { db, name, size }: Row): Promise<KeylessTable | undefined> {
  const where = `TABLE_SCHEMA = ${literal(db)} AND TABLE_NAME = ${literal(name)}`;
  const rows = await run(`${SELECT} COLUMN_NAME AS field, COLUMN_KEY AS kind, EXTRA AS extra
    FROM information_schema.columns WHERE ${where} ORDER BY ORDINAL_POSITION`);
  // Skip a table with a PRI column: it has a unique index on NOT NULL columns, which serves as its
  // primary key.
  if (rows.length === 0 || rows.some(({ kind }) => kind === 'PRI')) return undefined;
  const [partition] = await run(`${SELECT}
    CONCAT_WS(',', PARTITION_EXPRESSION, SUBPARTITION_EXPRESSION) AS expression
    FROM information_schema.partitions WHERE ${where} LIMIT 1`);
  const columns = rows.map(({ field, extra }) => ({
    name: quoted(String(field)),
    isAutoIncrement: String(extra).includes('auto_increment'),
    isPartitioning: String(partition?.['expression']).includes(quoted(String(field))),
  }));
  const table = `${quoted(String(db))}.${quoted(String(name))}`;
  return {
    table: printable(table),
    rows: Number(size),
    statement: printable(addKeyStatement(table, columns)),
  };
}
