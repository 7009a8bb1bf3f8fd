import { plainStatement, type Statement } from '../../decide/statements/statement.ts';
import type { ServerError } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { queryPacket } from '../../protocol/packets.ts';
import type { Cursor } from './cursor.ts';
import type { Prepared } from './prepared.ts';

/** A client's command, in a form that can be sent to any member, any number of times. */
export interface Command {
  readonly packet: Buffer;
  /**
   * The SQL statement that the command runs. Absent for a command without SQL, such as COM_PING.
   */
  readonly statement?: Statement;
  /** For COM_STMT_PREPARE: the statement to prepare. */
  readonly preparing?: Statement;
  /**
   * For a KILL: the only connection on which the command may run. On another member, the same
   * thread ID would belong to a different session.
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

/** The text of a command's statement. */
export const sqlOf = (command: Command): Buffer => (command.prepared ?? command).packet.subarray(1);

/**
 * Builds a SIGNAL statement that makes MySQL raise an error on the gateway's behalf. If the gateway
 * sent the error itself, the client's next `SHOW WARNINGS` or `ROW_COUNT()` would not reflect the
 * error.
 * @param message at most 128 characters
 */
export const signal = (errno: number, sqlState: string, message: string): Command => ({
  packet: queryPacket(
    `SIGNAL SQLSTATE '${sqlState}' SET MYSQL_ERRNO = ${errno}, MESSAGE_TEXT = '${message.replaceAll("'", "''")}'`,
  ),
  statement: plainStatement('read'),
});

/**
 * Builds a command that raises a server error again. Used when the gateway ran part of the client's
 * statement separately, and that part failed.
 */
export const resignal = ({ errno, packet, message }: ServerError): Command =>
  signal(
    errno,
    packet.toString('latin1', 4, 9),
    message.replaceAll(/[^ -[\]-~]/g, '?').slice(0, 128),
  );
