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

/** Milliseconds for one statement on the primary. */
export const STATEMENT_MS = 3000;
/** Milliseconds after which the other members are asked whether one of them is the primary now. */
const SLOW_MS = 200;
/**
 * Shortest and longest pause between two attempts, in milliseconds. The second attempt comes at
 * once, since there is often another primary already.
 */
const PAUSE_MS = [25, 50] as const;

/** Callbacks for write metrics. */
export interface WriteEvents {
  /** An attempt failed and will be retried. */
  readonly retried?: (reason: Failure) => void;
  /** A write waited for a primary or was retried. Receives its total duration in seconds. */
  readonly held?: (seconds: number) => void;
  /** A transaction was sent. Receives the number of writes in it. */
  readonly sent?: (writes: number) => void;
}

export interface WriterOptions {
  readonly topology: Topology;
  readonly log: Log;
  readonly events: WriteEvents;
}

/** One try. */
export interface Attempt {
  readonly primary: Primary;
  /** Aborted when the caller gives up. */
  readonly signal?: AbortSignal;
}

/** The error is the write's outcome: no further attempt can change it. */
export class Final extends Error {
  override name = 'Final';
}

/** Takes writes to the primary until one has confirmed them. */
export class Writer {
  readonly options: WriterOptions;
  readonly #warnOfMissing: (error: unknown) => void;

  constructor(options: WriterOptions) {
    this.options = options;
    this.#warnOfMissing = warnOfMissing(options.log);
  }

  /**
   * Tries until an attempt succeeds, waiting while there is no primary.
   * @throws the cause of a {@link Final} error, or the signal's reason. {@link Unconfirmed} gets the
   *   last failure as its cause
   */
  async untilDone<T>(work: (attempt: Attempt) => Promise<T>, signal: AbortSignal): Promise<T> {
    const { topology, events } = this.options;
    const startedAt = performance.now();
    let isHeld = topology.primary() === undefined;
    let failure: unknown;
    try {
      for (let attempts = 0; ; attempts += 1) {
        // The first failure is mostly a dead primary: its successor is tried without a pause.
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

  /** @throws unless another attempt may succeed */
  #checkRetry(error: unknown, { primary, signal }: Attempt): void {
    if (error instanceof Final) throw error.cause;
    signal?.throwIfAborted();
    this.note(error, primary);
  }

  /**
   * Lends `work` a connection to the primary, and takes it back when a newer primary is found: the
   * search goes on while a statement hangs, not after it.
   * @param deadlineMs for all of it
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
   * Sends one packet that ends with {@link commitOnce}. A connection without a commit is closed.
   * It is kept if only the caller gives up: closing it cannot recall the packet, and on a busy
   * server the next login would make the retry time out too.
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
   * Makes an error the outcome of a write, unless an earlier attempt was done: its own row may be
   * what is in the way now, and its result counts. The error may also rest on rows that no replica
   * has, so it counts only after a commit on the same primary was acknowledged.
   * @throws Final
   */
  async confirmRefusal<T>(error: unknown, attempt: Attempt, claim: Claim): Promise<Written<T>> {
    // If an earlier attempt was done, this finds its result. If not, it inserts a row under a random
    // key, only to have a commit that a replica acknowledges.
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

  /** Says that an attempt failed, and has the primary looked at when that may be the reason. */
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

/** Statements that are done once. */
export interface Write {
  readonly sql: string;
  readonly values: readonly unknown[];
  /** SQL expression for the result, evaluated after the statements. */
  readonly result: string;
  readonly claim: Claim;
}

/** A write with all that makes it a transaction, done once. */
export const toPacket = (
  { sql, values, result, claim }: Write,
  primary: Pick<Primary, 'epochTable'>,
): Pick<Write, 'sql' | 'values'> => {
  const end = commitClaim(primary, claim, result);
  // Lines of their own: the statements may end with a comment.
  return { sql: `${BEGIN};\n${sql.replace(/;\s*$/, '')}\n; ${end}`, values };
};

/** @throws Final when the key was used for another write */
export function readWritten<T>({ row, position }: Commit, parse = fromJson): Written<T> {
  const { result, isReplay, isOther } = row;
  if (isOther === 1) throw new Final('The idempotency key is in use', { cause: new KeyReused() });
  return { result: parse(String(result)) as T, isReplay: isReplay === 1, position };
}
