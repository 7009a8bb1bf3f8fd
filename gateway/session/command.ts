import type { Backend } from '../backend.ts';
import { plainStatement, type Statement } from '../decide/statement.ts';
import { queryPacket } from '../protocol/packets.ts';
import type { Prepared } from './prepared.ts';

/** A client's command, in a form that can be sent to any member, any number of times. */
export interface Command {
  readonly packet: Buffer;
  /** Absent for a command that runs no SQL, such as COM_PING. */
  readonly statement?: Statement;
  /** For COM_STMT_PREPARE. */
  readonly preparing?: Statement;
  /** It names a thread of this connection's member, and would hit another one elsewhere. */
  readonly onlyOn?: Backend;
  /** For COM_STMT_EXECUTE. */
  readonly prepared?: Prepared;
  readonly longData?: readonly Buffer[];
}

/**
 * An error of the gateway. The member raises it, so that `SHOW WARNINGS` and `ROW_COUNT()` agree.
 * @param message at most 128 characters
 */
export const signal = (errno: number, sqlState: string, message: string): Command => ({
  packet: queryPacket(
    `SIGNAL SQLSTATE '${sqlState}' SET MYSQL_ERRNO = ${errno}, MESSAGE_TEXT = '${message.replaceAll("'", "''")}'`,
  ),
  statement: plainStatement('read'),
});
