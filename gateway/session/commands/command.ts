import type { Backend } from '../../backend.ts';
import { plainStatement, type Statement } from '../../decide/statement.ts';
import type { ServerError } from '../../errors.ts';
import { queryPacket } from '../../protocol/packets.ts';
import type { Cursor } from './cursor.ts';
import type { Prepared } from './prepared.ts';

/** A client's command, in a form that can be sent to any member, any number of times. */
export interface Command {
  readonly packet: Buffer;
  /** Absent for a command that runs no SQL, such as COM_PING. */
  readonly statement?: Statement;
  /** For COM_STMT_PREPARE: the statement to prepare. */
  readonly preparing?: Statement;
  /**
   * The only connection on which a KILL may run. On another member, its ID would hit another
   * thread.
   */
  readonly onlyOn?: Backend;
  /**
   * The prepared statement to which a COM_STMT_EXECUTE, COM_STMT_FETCH or COM_STMT_RESET refers.
   */
  readonly prepared?: Prepared;
  /** The cursor that the command opens or fetches from. */
  readonly cursor?: Cursor | undefined;
  readonly longData?: readonly Buffer[];
}

/**
 * A command that raises one of the gateway's errors on the member, so that `SHOW WARNINGS` and
 * `ROW_COUNT()` are consistent with the error.
 * @param message at most 128 characters
 */
export const signal = (errno: number, sqlState: string, message: string): Command => ({
  packet: queryPacket(
    `SIGNAL SQLSTATE '${sqlState}' SET MYSQL_ERRNO = ${errno}, MESSAGE_TEXT = '${message.replaceAll("'", "''")}'`,
  ),
  statement: plainStatement('read'),
});

/** A command that raises the error that a separately run part of the client's statement caused. */
export const resignal = ({ errno, packet, message }: ServerError): Command =>
  signal(
    errno,
    packet.toString('latin1', 4, 9),
    message.replaceAll(/[^ -[\]-~]/g, '?').slice(0, 128),
  );
