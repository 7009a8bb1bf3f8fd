import { ConnectionLost } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { COM, ERRNO } from '../../protocol/constants.ts';
import { Fields, queryPacket } from '../../protocol/packets.ts';
import { readResponse, type Response } from '../../protocol/response.ts';

/* Queries that the gateway runs in a client's session. */

const NULL_VALUE = 0xfb;

interface Options {
  /** A statement to run before the query, in the same round trip. */
  readonly first?: string;
  /** A condition under which the query returns no row. */
  readonly unless?: string;
}

export interface Row {
  readonly definitions: readonly Buffer[];
  /** The row's values, with undefined for NULL. Empty if a statement failed. */
  readonly values: readonly (Buffer | undefined)[];
  readonly status: number;
}

/** Casts to binary, to avoid the conversion to `character_set_results`. */
export const asBytes = (expression: string): string => `CAST(${expression} AS BINARY)`;

/**
 * Selects one row without changing the client's `FOUND_ROWS()`. Any SELECT that completes would
 * overwrite that value, so the query deliberately fails after sending the row.
 */
export function select(
  backend: Backend,
  columns: readonly string[],
  { first, unless = 'FALSE' }: Options = {},
): Promise<Row> {
  return readRow(backend, columns, [
    ...(first === undefined ? [] : [first]),
    `SELECT /*+ SET_VAR(sql_buffer_result = OFF) */ ${columns.join(', ')}
      FROM (VALUES ROW(0), ROW(1000)) AS holdfast (n) WHERE EXP(n + 1000 * (${unless})) LIMIT 2`,
  ]);
}

/**
 * Like {@link select}, but uses a UNION instead of a derived table, because MySQL refuses derived
 * tables after `XA END`. Returns raw bytes, because a UNION changes data types.
 */
export async function selectBytes(backend: Backend, column: string): Promise<Buffer | undefined> {
  const sql = `SELECT /*+ SET_VAR(sql_buffer_result = OFF) */ ${column}
    UNION ALL SELECT EXP(1000 + CONNECTION_ID()) LIMIT 2`;
  return (await readRow(backend, [column], [sql])).values[0];
}

/**
 * Runs the queries, and reads one row.
 * @param queries the last query must return the row and then fail, as in {@link select}
 */
async function readRow(
  backend: Backend,
  columns: readonly string[],
  queries: readonly string[],
): Promise<Row> {
  const statements = [...queries, 'SET @holdfast.report = NULL'];
  backend.send(statements.map(queryPacket));
  const responses: Response[] = [];
  for (const _ of statements)
    responses.push(await readResponse(backend, { type: COM.query, status: 0 }));
  if (responses.some(({ error }) => error?.errno === ERRNO.serverShutdown))
    throw new ConnectionLost();
  const packets = responses.splice(-2, 1)[0]?.packets.payloads() ?? [];
  const [row, end] = packets.slice(columns.length + 2);
  const status = responses.at(-1)?.status ?? 0;
  if (row === undefined || end === undefined || responses.some(({ error }) => error))
    return { definitions: [], values: [], status };
  const fields = new Fields(row);
  const values = columns.map(() => {
    if (row[fields.offset] !== NULL_VALUE) return fields.string();
    fields.skip(1);
    return undefined;
  });
  return { definitions: packets.slice(1), values, status };
}
