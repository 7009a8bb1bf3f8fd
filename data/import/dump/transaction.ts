import { Refusal } from '../errors.ts';
import type { Cursor } from './cursor.ts';

const WRITES = /^(?:INSERT|REPLACE|UPDATE|DELETE|CALL|WITH)$/;
const COMMITS =
  /^(?:COMMIT|BEGIN|START|CREATE|ALTER|DROP|TRUNCATE|LOCK|UNLOCK|FLUSH|ANALYZE|OPTIMIZE|GRANT|REVOKE)$/;

/**
 * Tracks the transactions in a dump file, in order to reject a dump that leaves changes
 * uncommitted. The import commits all rows, so it would otherwise commit those changes too.
 */
export class TransactionTracker {
  #hasBegun = false;
  #uncommittedLine: number | undefined;

  /**
   * Updates the transaction state for the dump's next statement.
   * @param cursor positioned at the start of that statement
   */
  see(cursor: Cursor): void {
    const verb = cursor.peek()?.word ?? '';
    const isOpen = this.#hasBegun || cursor.settings.autocommit === 'off';
    if (!isOpen || COMMITS.test(verb)) {
      this.#hasBegun =
        verb === 'BEGIN' || (verb === 'START' && cursor.peek(1)?.word === 'TRANSACTION');
      this.#uncommittedLine = undefined;
    } else if (WRITES.test(verb)) this.#uncommittedLine ??= cursor.statement.line;
  }

  /**
   * Checks at the end of the dump that all changes were committed.
   * @param autocommit the final value of the `autocommit` variable
   * @throws Refusal if the file leaves changes uncommitted
   */
  end(autocommit: string): void {
    if (this.#uncommittedLine === undefined || (!this.#hasBegun && autocommit === 'on')) return;
    throw new Refusal(
      `The file never commits its changes from line ${this.#uncommittedLine} on. If it is truncated, ` +
        'copy or create it again. If it is complete and you want these changes, add COMMIT; at its end.',
    );
  }
}
