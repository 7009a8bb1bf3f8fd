import { SessionEnded } from '../errors.ts';
import { COM, ERRNO } from '../protocol/constants.ts';
import { errorPacket, queryPacket } from '../protocol/packets.ts';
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
  #isFoundRowsLost = false;
  #foundRowsQuery: LoggedCommand | undefined;
  #isLastInsertIdLost = false;

  /** Records the outcome of a client's statement. */
  ran(rowCount: bigint, warningCount: number, isRowCountLost: boolean): void {
    [this.#rowCount, this.#warningCount, this.#isRowCountLost] = [
      rowCount,
      warningCount,
      isRowCountLost,
    ];
    this.#warnings = undefined;
  }

  /** A statement of the gateway has cleared the warnings, which it has read before. */
  keepWarnings(packets: readonly Buffer[]): void {
    this.#warnings = packets;
  }

  /** @param query the SELECT, if it had `SQL_CALC_FOUND_ROWS` */
  selected(query: LoggedCommand | undefined): void {
    [this.#foundRowsQuery, this.#isFoundRowsLost] = [query, false];
  }

  /** The session is on another member. */
  moved(isLastInsertIdKnown: boolean): void {
    this.#isRowCountLost = true;
    this.#isFoundRowsLost = true;
    this.#isLastInsertIdLost ||= !isLastInsertIdKnown;
    if (this.#warningCount > 0) this.#warnings ??= null;
  }

  /** @throws SessionEnded when the command needs what a failover has lost */
  plan(command: Command): Plan {
    const { packet, statement } = command;
    const uses = statement?.uses ?? [];
    if (uses.length === 0) return { send: command };
    const sql = packet[0] === COM.query ? packet.toString('latin1', 1) : '';
    if (uses.includes('allLocks'))
      return { respond: unsupported('RELEASE_ALL_LOCKS()', 'Use RELEASE_LOCK()') };
    if (uses.includes('lastInsertId') && this.#isLastInsertIdLost)
      throw new SessionEnded('LAST_INSERT_ID() was lost in a failover', 'result_lost');
    if (uses.includes('warnings') && this.#warnings !== undefined) {
      if (this.#warnings === null)
        throw new SessionEnded('warnings were lost in a failover', 'result_lost');
      if (SHOW_WARNINGS.test(sql)) return { respond: this.#warnings };
      return { respond: unsupported('this after the previous statement', 'Use SHOW WARNINGS') };
    }
    if (uses.includes('rowCount') && this.#isRowCountLost) {
      const [, call, alias = ` AS \`${call}\``] = SELECT_ROW_COUNT.exec(sql) ?? [];
      if (call === undefined)
        return { respond: unsupported('ROW_COUNT() here', 'Use SELECT ROW_COUNT() alone') };
      const emulated = queryPacket(`SELECT CAST(${this.#rowCount} AS SIGNED)${alias}`);
      return { send: { ...command, packet: emulated } };
    }
    if (!uses.includes('foundRows') || !this.#isFoundRowsLost) return { send: command };
    if (this.#foundRowsQuery === undefined)
      throw new SessionEnded('FOUND_ROWS() was lost in a failover', 'result_lost');
    return { send: command, repeatFirst: this.#foundRowsQuery };
  }
}
