import type { Statement } from '../../decide/statements/statement.ts';
import { ServerError } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import type { Response } from '../../protocol/response.ts';
import { selectBytes } from './select.ts';

/*
 * A query's response does not always show its `FOUND_ROWS()`. The same response on another member
 * then proves nothing about that value, so the gateway reads it when the query has run.
 */

/** The packets of a result set besides its columns and rows: the column count and two EOF packets. */
const FRAMING_PACKETS = 3;

/** Whether the response is anything other than one result set with rows. */
const mayLackRows = ({ results, packets }: Response): boolean =>
  results > 1 || packets.payloads().length <= (packets.firstByte ?? 0) + FRAMING_PACKETS;

/**
 * Whether a statement may have counted rows that it did not return. The rows before an offset count
 * too, and their number is known only if a row follows them.
 */
export const hidesFoundRows = (statement: Statement, response: Response): boolean =>
  response.error === undefined &&
  (statement.calculatesFoundRows === true ||
    (statement.hasOffset === true && mayLackRows(response)));

/**
 * Reads `FOUND_ROWS()` without changing it. Clears the warnings, and sets `ROW_COUNT()` to 0.
 * @returns undefined if the member refuses the query
 */
export const readFoundRows = async (backend: Backend): Promise<string | undefined> =>
  (await selectBytes(backend, 'CAST(FOUND_ROWS() AS BINARY)'))?.toString();

/**
 * Sets `FOUND_ROWS()` by counting generated rows, with the side effects of {@link readFoundRows}.
 * @returns whether the member now has that value
 */
export async function restoreFoundRows(backend: Backend, count: string): Promise<boolean> {
  const side = Math.floor(Math.sqrt(Number(count))) + 1;
  const numbers = `JSON_TABLE(_utf8mb4'[0${',0'.repeat(side - 1)}]', _utf8mb4'$[*]' COLUMNS (n FOR ORDINALITY))`;
  try {
    await backend.query(`SELECT /*+ SET_VAR(sql_big_selects = ON) SET_VAR(sql_buffer_result = OFF) */
      SQL_CALC_FOUND_ROWS 1 FROM ${numbers} a, ${numbers} b
      WHERE (a.n - 1) * ${side} + b.n <= ${Number(count)} LIMIT 0`);
  } catch (error) {
    if (!(error instanceof ServerError)) throw error;
  }
  return (await readFoundRows(backend)) === count;
}
