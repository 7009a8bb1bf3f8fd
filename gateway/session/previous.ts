import { SessionEnded } from '../errors.ts';
import { COM, ERRNO, STATUS } from '../protocol/constants.ts';
import { errorPacket, queryPacket } from '../protocol/packets.ts';
import type { Response } from '../protocol/response.ts';
import type { Command } from './command.ts';
import type { LoggedCommand } from './transaction-log.ts';

const SHOW_WARNINGS = /^\s*show\s+warnings[\s;]*$/i;
const SELECT_ROW_COUNT = /^\s*select\s+(row_count\s*\(\s*\))(\s+(?:as\s+)?[\w`]+)?[\s;]*$/i;

const unsupported = (what: string, remedy: string): readonly Buffer[] => [
  errorPacket(ERRNO.notSupported, '42000', `The gateway does not support ${what}. ${remedy}`),
];

/** How to serve a command. */
export type Plan =
  | { readonly send: Command; readonly repeatFirst?: LoggedCommand }
  | { readonly respond: readonly Buffer[] };

/**
 * What MySQL remembers of earlier statements. The gateway's own statements overwrite it, and a
 * failover loses it. It is then emulated, or the statement that reads it fails.
 */
export class PreviousResults {
  #rowCount = -1n;
  #isRowCountLost = false;
  #warningCount = 0;
  /** Undefined: the member has them. Null: they are lost. */
  #warnings: readonly Buffer[] | null | undefined;
  #foundRowsLostBy: 'failover' | 'gateway' | undefined;
  /** The previous statement, if it had `SQL_CALC_FOUND_ROWS`. */
  #foundRowsQuery: LoggedCommand | undefined;

  /** Records the outcome of a client's statement. */
  ran(rowCount: bigint, warningCount: number, isRowCountLost: boolean): void {
    this.#rowCount = rowCount;
    this.#isRowCountLost = isRowCountLost;
    this.#warningCount = warningCount;
    this.#warnings = undefined;
    this.#foundRowsQuery = undefined;
  }

  /** Records the response to a client's command. */
  observe({ packet, statement }: Command, response: Response, isRowCountLost: boolean): void {
    const { affectedRows, warnings, error, status } = response;
    if (error !== undefined) this.ran(-1n, 1, isRowCountLost);
    else if (statement === undefined || statement.isDiagnostic === true) {
      if (packet[0] === COM.prepare) [this.#warningCount, this.#warnings] = [0, undefined];
      if (packet[0] === COM.prepare || packet[0] === COM.statistics) return;
      this.#rowCount = affectedRows;
      // A replay leaves out commands without a statement.
      this.#isRowCountLost =
        isRowCountLost || (statement === undefined && (status & STATUS.inTransaction) !== 0);
    } else {
      this.ran(affectedRows, warnings, isRowCountLost);
      if (statement.kind === 'read' && statement.keepsFoundRows !== true)
        this.#foundRowsLostBy = undefined;
    }
  }

  /** A statement of the gateway has cleared the warnings, which it has read before. */
  keepWarnings(packets: readonly Buffer[]): void {
    this.#warnings = packets;
  }

  /** The statement that was just observed had `SQL_CALC_FOUND_ROWS`. */
  calculatedFoundRows(query: LoggedCommand): void {
    this.#foundRowsQuery = query;
  }

  /** The gateway has run a SELECT of its own. */
  overwroteFoundRows(): void {
    this.#foundRowsLostBy ??= 'gateway';
  }

  /** The session is on another member. */
  moved(): void {
    this.#isRowCountLost = true;
    this.#foundRowsLostBy = 'failover';
    if (this.#warningCount > 0) this.#warnings ??= null;
  }

  /** @throws SessionEnded when the command needs what a failover has lost */
  plan(command: Command, isLastInsertIdLost: boolean): Plan {
    const { packet, statement } = command;
    const uses = statement?.uses ?? [];
    if (uses.length === 0) return { send: command };
    const sql = packet[0] === COM.query ? packet.toString('latin1', 1) : '';
    if (uses.includes('allLocks'))
      return { respond: unsupported('RELEASE_ALL_LOCKS()', 'Use RELEASE_LOCK()') };
    if (uses.includes('lastInsertId') && isLastInsertIdLost)
      throw new SessionEnded('LAST_INSERT_ID() was lost in a failover', 'result_lost');
    if (uses.includes('warnings') && this.#warnings !== undefined) {
      if (this.#warnings === null)
        throw new SessionEnded('warnings were lost in a failover', 'result_lost');
      if (!SHOW_WARNINGS.test(sql))
        return { respond: unsupported('this after the previous statement', 'Use SHOW WARNINGS') };
      [this.#rowCount, this.#isRowCountLost] = [-1n, true];
      return { respond: this.#warnings };
    }
    if (uses.includes('rowCount') && this.#isRowCountLost) {
      const [, call, alias = ` AS \`${call}\``] = SELECT_ROW_COUNT.exec(sql) ?? [];
      if (call === undefined)
        return { respond: unsupported('ROW_COUNT() here', 'Use SELECT ROW_COUNT() alone') };
      const emulated = queryPacket(`SELECT CAST(${this.#rowCount} AS SIGNED)${alias}`);
      return { send: { ...command, packet: emulated } };
    }
    if (!uses.includes('foundRows') || this.#foundRowsLostBy === undefined)
      return { send: command };
    if (this.#foundRowsLostBy === 'gateway')
      return { respond: unsupported('FOUND_ROWS() after this error', 'Read it after its SELECT') };
    if (this.#foundRowsQuery === undefined)
      throw new SessionEnded('FOUND_ROWS() was lost in a failover', 'result_lost');
    return { send: command, repeatFirst: this.#foundRowsQuery };
  }
}
