import { plainStatement, type Statement } from '../../decide/statement.ts';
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
 * The server-side cursor of one execution. Its rows exist on a single member. It continues on
 * another member only if a replay has repeated the execution and every fetch there, with the same
 * rows.
 */
export class Cursor {
  /** Whether the cursor is open from the client's point of view. */
  isOpen = false;
  #last: Command | undefined;
  /** The index of {@link #last} in the transaction log, if that command was logged. */
  #logIndex = -1;

  /**
   * Returns the `Statement` with which to log a fetch for replay, or undefined if the cursor was
   * not opened in the logged transaction.
   */
  statementIn({ entries }: TransactionLog): Statement | undefined {
    return entries[this.#logIndex]?.command.cursor === this ? FETCH : undefined;
  }

  /** Records the response to the execution or to a fetch. Call this after updating the log. */
  observe(command: Command, { hasCursor }: Response, link: Link, log: TransactionLog): void {
    [this.#last, this.#logIndex] = [command, log.entries.length - 1];
    this.isOpen = hasCursor;
    if (hasCursor) link.cursors.add(this);
    else link.cursors.delete(this);
  }

  /**
   * Records that a replay has repeated one of the cursor's commands with the same response.
   * @returns whether more of the cursor's commands follow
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
