import { EVENT } from './format.ts';
import { splitQuery } from './query-event.ts';

/* Finds the end of a transaction, for backups, the gateway and migrations. */

/** The statement that begins a transaction of several events: BEGIN or XA START. */
type Opener = 'begin' | 'xa';

/**
 * How a transaction ends in the binary log.
 * - `commit`: with a commit, an XA PREPARE, or a compressed payload that holds the whole
 * transaction.
 * - `rollback`: with a rollback. MySQL logs one only if some changes could not be undone.
 * - `statement`: the transaction is a single statement, such as DDL or the second phase of an XA
 * transaction.
 * - `incident`: the server could not log the transaction's changes.
 */
export type TransactionEnd = 'commit' | 'rollback' | 'statement' | 'incident';

const END_BY_TYPE: ReadonlyMap<number, TransactionEnd> = new Map([
  [EVENT.xid, 'commit'],
  [EVENT.xaPrepare, 'commit'],
  [EVENT.payload, 'commit'],
  [EVENT.incident, 'incident'],
]);
/**
 * The number of bytes to decode from a statement: enough for any keyword in {@link
 * transactionControl}.
 */
const KEYWORD_BYTES = 16;

/**
 * Recognizes a logged statement that begins or ends a transaction. Exact comparison is enough,
 * because MySQL generates these statements itself.
 */
export function transactionControl(sql: string): Opener | 'commit' | 'rollback' | undefined {
  if (sql === 'BEGIN') return 'begin';
  if (sql === 'COMMIT') return 'commit';
  if (sql === 'ROLLBACK' || sql.startsWith('XA ROLLBACK')) return 'rollback';
  return sql.startsWith('XA START') ? 'xa' : undefined;
}

/** Detects the end of one transaction, given its binlog events in order. */
export class TransactionBoundary {
  #opener: Opener | undefined;

  get opener(): Opener | undefined {
    return this.#opener;
  }

  /**
   * Processes the transaction's next binlog event.
   * @param readBody called only for a Query event
   * @returns how the transaction ended, or undefined if more events follow
   */
  add(type: number, readBody: () => Buffer): TransactionEnd | undefined {
    if (type !== EVENT.query) return END_BY_TYPE.get(type);
    const { sql } = splitQuery(readBody());
    const control = transactionControl(sql.toString('latin1', 0, KEYWORD_BYTES));
    if (control === 'begin' || control === 'xa') {
      this.#opener = control;
      return undefined;
    }
    return this.#opener === undefined ? 'statement' : control;
  }
}
