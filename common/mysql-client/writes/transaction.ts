import type { Results, Row, Session } from '../connections/connections.ts';
import type { Packet } from '../connections/watchdog.ts';
import { InvalidInput, AttemptAbandoned, Superseded, isRefusal } from '../errors.ts';
import { checkStatements } from '../statements/statements.ts';
import { toJson, toParameters } from '../statements/values.ts';
import type { EpochLease } from '../topology/epoch-lease.ts';
import { admit, denialOf } from './admission.ts';
import { type Claim, type Commit, type Written, commitClaim, readCommit } from './once.ts';
import { type Attempt, type Writer, readWritten } from './retry.ts';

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
  lease: EpochLease,
): Promise<Written<T>> {
  const deadline = Math.min(attempt.deadline, performance.now() + TRANSACTION_MS);
  const limited = { ...attempt, deadline };
  const confirm = async (): Promise<void> => {
    const now = performance.now();
    lease.keep(now);
    if (await lease.cover(now, deadline - now)) return;
    throw new Superseded(
      `No replica has confirmed the primary ${attempt.primary.pool.member.name}`,
    );
  };
  const execute = async (session: Session): Promise<Commit | { readonly denied: unknown }> => {
    const statements = new Statements((packet) => writer.send(session, limited, packet), confirm);
    try {
      await statements.send(admit(session, deadline, { claim, looksUp: true }), []);
    } catch (error) {
      if (denialOf(error) === undefined) throw error;
      // Nothing has run, so keep the connection.
      return { denied: error };
    }
    writer.options.events.sent?.(1);
    const result = await statements.during(work);
    const results = await statements.send(commitClaim(claim, '?'), [result]);
    return readCommit(results, attempt.primary);
  };
  try {
    const outcome = await writer.onPrimary(limited, execute);
    if (!('denied' in outcome)) return readWritten<T>(outcome, JSON.parse);
    throw denialOf(outcome.denied) === 'running' ? new AttemptAbandoned('running') : outcome.denied;
  } catch (error) {
    if (!(error instanceof Thrown) && !isRefusal(error)) throw error;
    const cause = error instanceof Thrown ? error.cause : error;
    return writer.confirmRefusal(cause, attempt, claim, JSON.parse);
  }
}

/** Sends the statements of one transaction, and remembers the first error that aborts it. */
class Statements {
  readonly #send: (packet: Packet) => Promise<Results>;
  readonly #confirm: () => Promise<void>;
  #broken: unknown;
  /** Settles when all statements that were sent so far have ended. */
  #queue: Promise<unknown> = Promise.resolve();

  /** @param confirm rejects if the primary may have been replaced */
  constructor(send: (packet: Packet) => Promise<Results>, confirm: () => Promise<void>) {
    this.#send = send;
    this.#confirm = confirm;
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
      const results = this.send(sql, toParameters(values));
      await results.catch(() => undefined);
      await this.#confirmPrimary();
      return ((await results).sets.at(-1) ?? []) as readonly R[];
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

  /** Keeps the rows and errors of a deposed primary from the caller's callback. */
  async #confirmPrimary(): Promise<void> {
    if (this.#broken === undefined)
      await this.#confirm().catch((error: unknown) => (this.#broken ??= error));
    if (this.#broken !== undefined) throw this.#broken;
  }

  async #sendNow(sql: string, values: readonly unknown[]): Promise<Results> {
    // Send nothing after an error that aborted the transaction, because a further statement would
    // autocommit.
    if (this.#broken !== undefined) throw this.#broken;
    try {
      return await this.#send({ sql, values });
    } catch (error) {
      if (!isRefusal(error)) this.#broken = error;
      throw error;
    }
  }
}
