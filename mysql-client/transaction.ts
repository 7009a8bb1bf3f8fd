import { unlessAborted } from './async.ts';
import {
  type Member,
  type Results,
  type Row,
  type Session,
  statementDeadline,
} from './connections.ts';
import { InvalidInput, isRefusal } from './errors.ts';
import { BEGIN, type Claim, type Commit, type Written, commitClaim, readCommit } from './once.ts';
import { type Attempt, STATEMENT_MS, type Writer, readWritten } from './retry.ts';
import { checkStatements } from './statements.ts';
import { toJson, toParameters } from './values.ts';

/** The open transaction. */
export interface Transaction {
  /**
   * Executes a statement and returns its rows.
   * @throws InvalidInput if the statement or a value is not allowed, or the transaction has ended
   * @throws the driver's error if the statement fails. After a statement error such as a duplicate
   * entry, the transaction remains open
   */
  query<R extends object = Row>(sql: string, values?: readonly unknown[]): Promise<readonly R[]>;
}

/** Wraps an error that the caller's callback threw while the transaction was still intact. */
class Thrown extends Error {
  override name = 'Thrown';
}

/** Timeout for the whole transaction, including the caller's callback. */
const TRANSACTION_MS = 60_000;

/** A transaction's callback, and the idempotency key under which its result is stored. */
export interface Work<T> {
  readonly work: (tx: Transaction) => Promise<T>;
  readonly claim: Claim;
}

/** Makes one attempt at a transaction. */
export async function runTransaction<T>(
  writer: Writer,
  { work, claim }: Work<T>,
  attempt: Attempt,
): Promise<Written<T>> {
  writer.options.events.sent?.(1);
  const execute = async (session: Session): Promise<Commit> => {
    const statements = new Statements(session, attempt.primary.pool.member);
    const isKnown = await statements.begin(claim);
    // A stored idempotency key means that this transaction has already committed. In that case,
    // skip `work` and pass NULL as the result, so that `commitOnce` returns the original result.
    // Also omit the second key (`claim.alias`), so that the NULL is not stored under that key.
    const result = isKnown ? null : await statements.during(work);
    const { key, request } = claim;
    const sql = commitClaim(attempt.primary, isKnown ? { key, request } : claim, '?');
    const results = await statements.send(sql, [result]);
    return readCommit(results, attempt.primary);
  };
  try {
    return readWritten<T>(await writer.onPrimary(attempt, execute, TRANSACTION_MS), JSON.parse);
  } catch (error) {
    if (error instanceof Thrown) return writer.confirmRefusal(error.cause, attempt, claim);
    if (isRefusal(error)) return writer.confirmRefusal(error, attempt, claim);
    throw error;
  }
}

/** Sends the statements of one transaction, and remembers the first error that aborts it. */
class Statements {
  readonly #session: Session;
  readonly #member: Member;
  #broken: unknown;
  /** Settles when all statements that were sent so far have ended. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(session: Session, member: Member) {
    this.#session = session;
    this.#member = member;
  }

  /**
   * Begins the transaction.
   * @returns whether the idempotency key is already stored
   */
  async begin({ key }: Claim): Promise<boolean> {
    const sql = `${BEGIN}; SELECT 1 FROM idempotency_key WHERE key_hash = ?`;
    const { sets } = await this.send(sql, [key]);
    return sets[0]?.length === 1;
  }

  /**
   * Runs the caller's callback `work` in the open transaction.
   * @returns the result of `work`, as JSON
   * @throws the error that aborted the transaction, or {@link Thrown} if `work` itself threw
   */
  async during<T>(work: (tx: Transaction) => Promise<T>): Promise<string> {
    let isOpen = true;
    const query = async <R extends object>(
      sql: string,
      values: readonly unknown[] = [],
    ): Promise<readonly R[]> => {
      // Refuse a query after the transaction has ended, because the connection may belong to
      // another caller by now.
      if (!isOpen)
        throw new InvalidInput('The transaction has ended. Await every query() inside it');
      checkStatements(sql, 'query');
      return ((await this.send(sql, toParameters(values))).sets.at(-1) ?? []) as readonly R[];
    };
    try {
      const result = await work({ query });
      // `work` may have swallowed an error that aborted the transaction. Do not commit in that
      // case.
      if (this.#broken !== undefined) throw this.#broken;
      return toJson(result, "the transaction's result");
    } catch (error) {
      throw this.#broken ?? new Thrown('The transaction callback threw an error', { cause: error });
    } finally {
      isOpen = false;
    }
  }

  /**
   * Sends statements one at a time. Otherwise, the driver would send a queued statement even after
   * a deadlock has rolled back the transaction.
   */
  send(sql: string, values: readonly unknown[]): Promise<Results> {
    const results = this.#queue.then(() => this.#sendNow(sql, values));
    this.#queue = results.catch(() => undefined);
    return results;
  }

  async #sendNow(sql: string, values: readonly unknown[]): Promise<Results> {
    // Send nothing after an error that aborted the transaction, because a further statement would
    // autocommit.
    if (this.#broken !== undefined) throw this.#broken;
    using deadline = statementDeadline(this.#member, STATEMENT_MS);
    try {
      return await unlessAborted(this.#session.send(sql, values), deadline.signal);
    } catch (error) {
      if (!isRefusal(error)) this.#broken = error;
      throw error;
    }
  }
}
