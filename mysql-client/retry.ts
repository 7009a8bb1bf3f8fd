import { randomBytes } from 'node:crypto';
import { between, systemClock, unlessAborted } from './async.ts';
import { type Session, statementDeadline } from './connections.ts';
import { type Failure, KeyReused, Superseded, Unconfirmed, classify, isRefusal } from './errors.ts';
import { type Log, warnOfMissing } from './log.ts';
import {
  BEGIN,
  type Claim,
  type Commit,
  type Written,
  commitClaim,
  commitOnce,
  hexLiteral,
  keysOf,
  readCommit,
} from './once.ts';
import type { Primary, Topology } from './topology.ts';
import { fromJson } from './values.ts';

/** Timeout for one statement on the primary. */
export const STATEMENT_MS = 3000;
/** When a statement takes longer than this, all members are polled to detect a new primary. */
const SLOW_MS = 200;
/**
 * Minimum and maximum delay between attempts. The first retry is immediate, because a new primary
 * often exists already.
 */
const PAUSE_MS = [25, 50] as const;

/** Callbacks for write metrics. */
export interface WriteEvents {
  /** Called when an attempt has failed and will be retried. */
  readonly retried?: (reason: Failure) => void;
  /**
   * Called with the total duration, in seconds, of a write that waited for a primary or was
   * retried.
   */
  readonly held?: (seconds: number) => void;
  /** Called for each transaction that is sent, with the number of writes in the transaction. */
  readonly sent?: (writes: number) => void;
}

export interface WriterOptions {
  readonly topology: Topology;
  readonly log: Log;
  readonly events: WriteEvents;
}

/** One attempt at a write, on a specific primary. */
export interface Attempt {
  readonly primary: Primary;
  /** Aborted when the caller gives up. */
  readonly signal?: AbortSignal;
}

/** Wraps an error that must not be retried. Its `cause` is thrown to the caller. */
export class Final extends Error {
  override name = 'Final';
}

/** Sends writes to the current primary, and retries them until a primary confirms them. */
export class Writer {
  readonly options: WriterOptions;
  readonly #warnOfMissing: (error: unknown) => void;

  constructor(options: WriterOptions) {
    this.options = options;
    this.#warnOfMissing = warnOfMissing(options.log);
  }

  /**
   * Runs `work` until an attempt succeeds, waiting while there is no primary.
   * @throws the cause of a {@link Final} error, or the signal's abort reason. If the write times
   * out with {@link Unconfirmed}, that error's `cause` is the last attempt's failure
   */
  async untilDone<T>(work: (attempt: Attempt) => Promise<T>, signal: AbortSignal): Promise<T> {
    const { topology, events } = this.options;
    const startedAt = performance.now();
    let isHeld = topology.primary() === undefined;
    let failure: unknown;
    try {
      for (let attempts = 0; ; attempts += 1) {
        // Retry the first failure without delay: it usually means that the primary died, and a new
        // primary may already exist.
        if (attempts > 1) await systemClock.sleep(between(PAUSE_MS), signal);
        const attempt = { primary: await topology.waitForPrimary(signal), signal };
        const done = await work(attempt).then(
          (result) => ({ result }),
          (error: unknown) => {
            this.#checkRetry(error, attempt);
            failure = error;
          },
        );
        if (done) return done.result;
        isHeld = true;
      }
    } catch (error) {
      if (error instanceof Unconfirmed) error.cause = failure ?? error.cause;
      throw error;
    } finally {
      if (isHeld || signal.aborted) events.held?.((performance.now() - startedAt) / 1000);
    }
  }

  /**
   * Records a retryable failure.
   * @throws if the error must not be retried, or the caller has aborted
   */
  #checkRetry(error: unknown, { primary, signal }: Attempt): void {
    if (error instanceof Final) throw error.cause;
    signal?.throwIfAborted();
    this.note(error, primary);
  }

  /**
   * Runs `work` on a connection to the primary, and aborts the work when a newer primary is found.
   * The search for a newer primary continues while a statement hangs, so the client need not wait
   * for the statement's timeout.
   * @param deadlineMs timeout for the whole call
   */
  async onPrimary<T>(
    { primary, signal }: Attempt,
    work: (session: Session) => Promise<T>,
    deadlineMs = STATEMENT_MS,
  ): Promise<T> {
    const { topology } = this.options;
    const { member } = primary.pool;
    using deadline = statementDeadline(member, deadlineMs, signal);
    const stopWatching = topology.onChange(() => {
      if ((topology.primary()?.epoch ?? 0) > primary.epoch)
        deadline.end(new Superseded(`${member.name} is no longer the primary`));
    });
    const slow = setTimeout(() => topology.suspect(primary, 'slow'), SLOW_MS);
    try {
      return await primary.writes.use(deadline.signal, work);
    } finally {
      clearTimeout(slow);
      stopWatching();
    }
  }

  /**
   * Sends a write as one packet of SQL that ends with {@link commitOnce}. Closes the connection if
   * the write fails.
   * If the caller aborts, the connection stays open, since closing it would not cancel SQL that was
   * already sent. Closing would also force the caller's retry to log in again, which on a busy
   * server would make the retry time out.
   */
  async commit(
    { primary, signal }: Attempt,
    sql: string,
    values: readonly unknown[],
  ): Promise<Commit> {
    signal?.throwIfAborted();
    const sent = this.onPrimary({ primary }, async (session) =>
      signal?.aborted ? undefined : readCommit(await session.send(sql, values), primary),
    );
    const commit = await (signal === undefined ? sent : unlessAborted(sent, signal));
    if (commit === undefined) throw signal?.reason;
    return commit;
  }

  /**
   * Executes a write in a transaction of its own, in one packet.
   * @throws Final when MySQL refuses the statements, or the key was used for another write
   */
  async execute<T>(write: Write, attempt: Attempt): Promise<Written<T>> {
    this.options.events.sent?.(1);
    const { sql, values } = toPacket(write, attempt.primary);
    try {
      return readWritten<T>(await this.commit(attempt, sql, values));
    } catch (error) {
      if (!isRefusal(error)) throw error;
      return await this.confirmRefusal(error, attempt, write.claim);
    }
  }

  /**
   * Rules out two misleading causes before a write's error is reported to the caller.
   * - An earlier attempt of the same write committed, causing a duplicate key, for example. This
   * method then returns the earlier attempt's result.
   * - The error was caused by unreplicated rows, which a failover could lose. So this method waits
   * until a replica has acknowledged a later commit on the same primary.
   * @throws Final with the error as its cause, if no earlier attempt committed
   */
  async confirmRefusal<T>(error: unknown, attempt: Attempt, claim: Claim): Promise<Written<T>> {
    // If an earlier attempt committed, the SQL below returns that attempt's result. Otherwise the
    // SQL commits a dummy idempotency key. A replica's acknowledgment of that commit proves that
    // the rows that caused the error are replicated too.
    const first = `SELECT key_hash FROM idempotency_key
      WHERE key_hash IN (${keysOf(claim).map(hexLiteral).join(', ')})
      ORDER BY key_hash = ${hexLiteral(claim.key)} DESC LIMIT 1`;
    const sql = commitOnce(
      attempt.primary,
      `COALESCE((${first}), ?), ?, IF(EXISTS (${first}), NULL, 'null')`,
    );
    const values = [randomBytes(32), claim.request];
    const written = readWritten<T>(await this.commit(attempt, `${BEGIN}; ${sql}`, values));
    if (written.isReplay) return written;
    throw new Final('The write failed permanently', { cause: error });
  }

  /** Logs and counts a failed attempt, and triggers a poll if the primary may have failed. */
  note(error: unknown, primary: Primary): void {
    const { log, topology, events } = this.options;
    const reason = classify(error);
    events.retried?.(reason);
    this.#warnOfMissing(error);
    const context = { err: error, member: primary.pool.member.name, epoch: primary.epoch };
    if (reason === 'unexpected')
      log.error(context, 'Write failed with an unexpected error; retrying');
    else log.debug(context, 'Retrying a write');
    if (reason === 'leaving') topology.suspect(primary, 'failed');
  }
}

/** Statements to be applied exactly once. */
export interface Write {
  readonly sql: string;
  readonly values: readonly unknown[];
  /** SQL expression for the result, evaluated after the statements. */
  readonly result: string;
  readonly claim: Claim;
}

/** Wraps a write in a transaction that also stores the write's idempotency key, and commits. */
export const toPacket = (
  { sql, values, result, claim }: Write,
  primary: Pick<Primary, 'epochTable'>,
): Pick<Write, 'sql' | 'values'> => {
  const end = commitClaim(primary, claim, result);
  // The line breaks are needed because the caller's SQL may end with a comment.
  return { sql: `${BEGIN};\n${sql.replace(/;\s*$/, '')}\n; ${end}`, values };
};

/**
 * Converts the row that the commit procedure returned into the write's outcome.
 * @throws Final when the idempotency key was used for another write
 */
export function readWritten<T>({ row, position }: Commit, parse = fromJson): Written<T> {
  const { result, isReplay, isOther } = row;
  if (isOther === 1) throw new Final('The idempotency key is in use', { cause: new KeyReused() });
  return { result: parse(String(result)) as T, isReplay: isReplay === 1, position };
}
