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
 * The server-side cursor of one execution. Its rows are on one member. It continues on another only
 * if a replay has repeated the execution and every fetch there, with the same rows.
 */
export class Cursor {
  /** As the client knows it. */
  isOpen = false;
  #last: Command | undefined;
  /** Where the transaction log has {@link #last}, if it has it. */
  #logIndex = -1;

  /** What a fetch counts as. It belongs to a transaction only if the execution does. */
  statementIn({ entries }: TransactionLog): Statement | undefined {
    return entries[this.#logIndex]?.command.cursor === this ? FETCH : undefined;
  }

  /** Takes the response to its execution or to a fetch, after the log has. */
  observe(command: Command, { hasCursor }: Response, link: Link, log: TransactionLog): void {
    [this.#last, this.#logIndex] = [command, log.entries.length - 1];
    this.isOpen = hasCursor;
    if (hasCursor) link.cursors.add(this);
    else link.cursors.delete(this);
  }

  /** A replay has repeated one of its commands with the same response. @returns whether more follow */
  replayed(command: Command, link: Link): boolean {
    if (command !== this.#last) return true;
    if (this.isOpen) link.cursors.add(this);
    return false;
  }

  /** Its statement is being executed, reset or closed. @returns whether the member has it open */
  close(link: Link): boolean {
    this.isOpen = false;
    return link.cursors.delete(this);
  }
}
