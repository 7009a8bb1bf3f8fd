import type { Backend } from '../backend.ts';
import type { Statement } from '../decide/statement.ts';
import type { Prepared } from './prepared.ts';

/** A client's command, in a form that can be sent to any member, any number of times. */
export interface Command {
  readonly packet: Buffer;
  /** Absent for a command that runs no SQL, such as COM_PING. */
  readonly statement?: Statement;
  /** It names a thread of this connection's member, and would hit another one elsewhere. */
  readonly onlyOn?: Backend;
  /** For COM_STMT_EXECUTE. */
  readonly prepared?: Prepared;
  readonly longData?: readonly Buffer[];
}
