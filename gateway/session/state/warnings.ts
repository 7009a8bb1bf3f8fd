import type { Listing } from '../../decide/statements/statement.ts';
import type { ServerError } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { raisingWarnings } from '../../procedures/results.ts';
import { eofPacket, Fields, Packets, queryPacket } from '../../protocol/packets.ts';
import { firstRow, type Response } from '../../protocol/response.ts';
import type { Step } from '../commands/step.ts';

/**
 * The packets before the rows of `SHOW WARNINGS`: the column count, three definitions and an EOF.
 */
const HEADER_PACKETS = 5;
/** The highest warning count that an OK packet can report. */
const MAX_REPORTED = 0xff_ff;
/** The longest message that SIGNAL accepts. */
const MAX_MESSAGE_LENGTH = 128;

interface Condition {
  readonly level: string;
  readonly code: number;
  readonly message: Buffer;
}

function conditionOf(row: Buffer): Condition {
  const fields = new Fields(row);
  const level = fields.string().toString();
  const code = fields.string().toString();
  return { level, code: Number(code), message: fields.string() };
}

type Reported = Pick<Response, 'warnings' | 'error'>;

export const hasWarnings = ({ warnings, error }: Reported): boolean =>
  warnings > 0 || error !== undefined;

const isError = (row: Buffer): boolean => conditionOf(row).level === 'Error';

/**
 * MySQL's warning codes for a rollback that could not undo CREATE TEMPORARY TABLE (1751) or DROP
 * TEMPORARY TABLE (1752).
 */
const TEMPORARY_TABLE_WARNINGS = new Set([1751, 1752]);

/**
 * Hides MySQL's warning that a rollback could not undo the creation or drop of a temporary table,
 * when that table is the gateway's own. Clears the warning both from the client's response and from
 * the MySQL session.
 * @throws ServerError, ConnectionLost
 */
export async function dropScratchWarnings(backend: Backend, response: Response): Promise<void> {
  if (response.results !== 1 || response.error !== undefined) return;
  const rows = (await backend.query('SHOW WARNINGS')).packets.payloads().slice(HEADER_PACKETS, -1);
  if (!rows.every((row) => TEMPORARY_TABLE_WARNINGS.has(conditionOf(row).code))) return;
  await backend.query('SET @holdfast.report = NULL');
  response.warnings = 0;
  response.packets.payloads()[0]?.writeUInt16LE(0, 5);
}

/**
 * The warnings and errors of a client's statement, saved before a gateway statement clears them.
 */
export class Warnings {
  /** `@@warning_count`, which can exceed the number of listed conditions. */
  readonly count: number;
  readonly #header: readonly Buffer[];
  readonly #rows: readonly Buffer[];
  readonly #error: ServerError | undefined;

  private constructor(list: Response, count: number, error: ServerError | undefined) {
    const packets = list.packets.payloads();
    this.#header = packets.slice(0, HEADER_PACKETS - 1);
    this.#rows = packets.slice(HEADER_PACKETS, -1);
    this.count = Math.max(count, this.#rows.length);
    this.#error = error;
  }

  /**
   * Reads the warnings and errors of the last statement with SHOW WARNINGS.
   * @returns undefined if the statement's response has no warnings and no error
   * @throws ServerError, ConnectionLost
   */
  static async read(backend: Backend, reported: Reported): Promise<Warnings | undefined> {
    if (!hasWarnings(reported)) return undefined;
    const { warnings, error } = reported;
    const list = await backend.query('SHOW WARNINGS');
    if (error !== undefined) return new Warnings(list, 1, error);
    if (warnings < MAX_REPORTED) return new Warnings(list, warnings, error);
    const [count] = firstRow(await backend.query('SHOW COUNT(*) WARNINGS'));
    return new Warnings(list, Number(count), error);
  }

  /**
   * Whether the saved SHOW WARNINGS list is complete and contains no error. The gateway restores
   * `ROW_COUNT()` and the warning count together by calling a stored procedure, which works only
   * for such a list.
   */
  get areListedWarnings(): boolean {
    return this.count === this.#rows.length && !this.#rows.some(isError);
  }

  /** The response to `SHOW WARNINGS` or `SHOW ERRORS`. */
  list({ hasOnlyErrors, offset, limit }: Listing, status: number): Packets {
    const rows = hasOnlyErrors ? this.#rows.filter(isError) : this.#rows;
    const end = eofPacket(status);
    return Packets.of([...this.#header, end, ...rows.slice(offset, offset + limit), end]);
  }

  /**
   * Builds a statement that raises as many warnings and errors as the client's statement did, or
   * returns undefined if that is impossible.
   */
  withSameCounts(): Step | undefined {
    const errors = Math.max(this.#rows.filter(isError).length, this.#error === undefined ? 0 : 1);
    if (errors > 1) return undefined;
    const overflow = errors === 0 ? '' : ' + EXP(1000 + RAND())';
    return {
      packet: queryPacket(
        `SET @holdfast.report = ${raisingWarnings(this.count - errors)}${overflow}`,
      ),
      accepts: ({ error }) => (error === undefined) === (errors === 0),
    };
  }

  /**
   * Builds a SIGNAL statement that raises the saved warning or error again, or returns undefined if
   * that is impossible. SIGNAL can raise only one condition, and cannot raise a note.
   * @param needsSqlState whether the SQLSTATE must match the original, which is known only for an
   * error
   */
  withSameConditions(needsSqlState: boolean): Step | undefined {
    const [row] = this.#rows;
    if (row === undefined || this.count !== 1) return undefined;
    const { level, code, message } = conditionOf(row);
    if (message.length > MAX_MESSAGE_LENGTH || message.some((byte) => byte > 0x7f))
      return undefined;
    const ofWarning = level === 'Warning' && !needsSqlState ? '01000' : undefined;
    const sqlState = this.#error?.packet.toString('latin1', 4, 9) ?? ofWarning;
    if (sqlState === undefined || sqlState.startsWith('01') !== (level === 'Warning'))
      return undefined;
    return {
      packet: queryPacket(`SIGNAL SQLSTATE '${sqlState}' SET MYSQL_ERRNO = ${code},
        MESSAGE_TEXT = _ascii X'${message.toString('hex')}'`),
      accepts: ({ error }) => error?.errno === this.#error?.errno,
    };
  }
}
