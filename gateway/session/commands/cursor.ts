import { plainStatement, type Statement } from '../../decide/statements/statement.ts';
import type { Response } from '../../protocol/response.ts';

interface Command {
  readonly cursor?: Cursor | undefined;
}

interface Link {
  readonly cursors: Set<Cursor>;
}

interface TransactionLog {
  readonly entries: readonly { readonly command: Command }[];
}

const FETCH: Statement = { ...plainStatement('read'), isReadOnly: true };

/**
 * The server-side cursor of one execution of a prepared statement. The cursor's rows exist on only
 * one member. The cursor can move to another member only if the execution and every fetch are
 * replayed there, and return the same rows.
 */
export class Cursor {
  /** Whether the cursor is open from the client's point of view. */
  isOpen = false;
  #last: Command | undefined;
  /** The index of {@link #last} in the transaction log, if that command was logged. */
  #logIndex = -1;

  /**
   * Returns the `Statement` that represents a fetch from this cursor in the replay log. Returns
   * undefined if the cursor was not opened in the transaction that the log covers.
   */
  statementIn({ entries }: TransactionLog): Statement | undefined {
    return entries[this.#logIndex]?.command.cursor === this ? FETCH : undefined;
  }

  /**
   * Records the response to the statement execution that opens the cursor, or to a fetch. Call this
   * after adding the command to the transaction's replay log.
   */
  observe(command: Command, { hasCursor }: Response, link: Link, log: TransactionLog): void {
    [this.#last, this.#logIndex] = [command, log.entries.length - 1];
    this.isOpen = hasCursor;
    if (hasCursor) link.cursors.add(this);
    else link.cursors.delete(this);
  }

  /**
   * Records that one of the cursor's commands (the execution or a fetch) was replayed, and returned
   * the original response.
   * @returns whether the cursor has more commands to replay
   */
  replayed(command: Command, link: Link): boolean {
    if (command !== this.#last) return true;
    if (this.isOpen) link.cursors.add(this);
    return false;
  }

  /**
   * Closes the cursor when its prepared statement is executed again, reset or closed.
   * @returns whether the cursor was open on the member
   */
  close(link: Link): boolean {
    this.isOpen = false;
    return link.cursors.delete(this);
  }
}
