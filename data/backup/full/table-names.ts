import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import type { PrivateMysqld } from '../private-mysqld.ts';

/** The names in a full backup. They let a restore refuse a misspelled one without downloading it. */
export interface TableNames {
  readonly isLowerCase: boolean;
  readonly databases: readonly (readonly [name: string, tables: readonly string[]])[];
}

const NAMES = `SELECT schema_name AS db, table_name AS name FROM information_schema.schemata
  LEFT JOIN information_schema.tables ON table_schema = schema_name AND table_type = 'BASE TABLE'
  WHERE schema_name NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') ORDER BY 1, 2`;

/** Every upload rewrites the catalog, so a longer list is left out. This holds some thousand names. */
const MAX_PACKED_BYTES = 16_000;

export async function tableNamesOn({ query }: PrivateMysqld): Promise<TableNames> {
  const [row] = await query('SELECT @@lower_case_table_names AS lower');
  const groups = Map.groupBy(await query(NAMES), ({ db }) => String(db));
  return {
    isLowerCase: Number(row?.['lower']) === 1,
    databases: [...groups].map(([db, rows]) => [
      db,
      rows.flatMap(({ name }) => (name === null ? [] : String(name))),
    ]),
  };
}

/** Encodes the names for the catalog. @returns undefined if they are too many */
export function packNames(names: TableNames): string | undefined {
  const params = { [constants.BROTLI_PARAM_QUALITY]: 5 };
  const text = brotliCompressSync(JSON.stringify(names), { params }).toString('base64');
  return text.length > MAX_PACKED_BYTES ? undefined : text;
}

export const unpackNames = (text: string): TableNames =>
  JSON.parse(brotliDecompressSync(Buffer.from(text, 'base64')).toString()) as TableNames;
