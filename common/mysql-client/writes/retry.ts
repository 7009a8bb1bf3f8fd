import { randomBytes } from 'node:crypto';
import { between, systemClock, unlessAborted } from '../async.ts';
import { type Results, type Session, statementDeadline } from '../connections/connections.ts';
import { type Limits, type Packet, sendWatched } from '../connections/watchdog.ts';
import {
  type DriverError,
  type Failure,
  KeyReused,
  AttemptAbandoned,
  Superseded,
  Unconfirmed,
  classify,
  isDuplicate,
  isRefusal,
} from '../errors.ts';
import { type Log, warnOfMissing } from '../log.ts';
import { fromJson } from '../statements/values.ts';
import type { Primary, Topology } from '../topology/topology.ts';
import { type Checks, admit, denialOf, lockOf } from './admission.ts';
import { LateRefusals } from './late-refusals.ts';
import {
  type Claim,
  type Commit,
  type Written,
  commitClaim,
  commitOnce,
  hexLiteral,
  keysOf,
  readCommit,
} from './once.ts';

/** How long after a write's deadline its connection is closed, if the watchdog has not done so. */
const CLEANUP_MS = 3000;
/** The longest delay that a timer accepts. */
export const MAX_TIMER_MS = 2 ** 31 - 1;
/** When a statement takes longer than this, all members are polled to detect a new primary. */
const SLOW_MS = 200;
/**
 * Minimum and maximum delay between attempts. The first retry is immediate, because a new primary
 * often exists already.
 */
const PAUSE_MS = [25, 50] as const;
/** The delay between polls while an earlier attempt of the same write is running. */
const POLL_MS = [75, 125] as const;

/**
 * Once a write has taken `afterMs`, every write first looks up its key for `forMs`, since a repetition
 * would be slow too. For fast writes, the lookup costs more than it saves.
 */
const LOOK_UP = { afterMs: 500, forMs: 60_000 };

const ER_READ_ONLY_MODE = 1836;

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
export interface Attempt extends Limits {
  readonly primary: Primary;
}

/** The limits of a whole call. */
export type Call = Required<Pick<Limits, 'deadline' | 'signal'>>;

/** Wraps an error that must not be retried. Its `cause` is thrown to the caller. */
export class Final extends Error {
  override name = 'Final';
}

/** Sends writes to the current primary, and retries them until a primary confirms them. */
export class Writer {
  readonly options: WriterOptions;
  readonly #warnOfMissing: (error: unknown) => void;
  /** When a write was last slow, or found another attempt running. */
  #slowAt = -Infinity;
  readonly #lateRefusals = new LateRefusals();

  constructor(options: WriterOptions) {
    this.options = options;
    this.#warnOfMissing = warnOfMissing(options.log);
  }

  /**
   * Runs `work` until an attempt succeeds, waiting while there is no primary.
   * @throws the cause of a {@link Final} error, or the signal's abort reason. If the write times
   * out with {@link Unconfirmed}, that error's `cause` is the last attempt's failure
   */
  async untilDone<T>(
    work: (attempt: Attempt) => Promise<T>,
    { signal, deadline }: Call,
  ): Promise<T> {
    const { topology, events } = this.options;
    const startedAt = performance.now();
    let isHeld = topology.primary() === undefined;
    let failure: unknown;
    try {
      for (let attempts = 0; ; attempts += 1) {
        // Retry the first failure without delay: it usually means that the primary died, and a new
        // primary may already exist.
        if (isDuplicate(failure)) await systemClock.sleep(between(POLL_MS), signal);
        else if (attempts > 1) await systemClock.sleep(between(PAUSE_MS), signal);
        const attempt = { primary: await topology.waitForPrimary(signal), signal, deadline };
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
    if (!isDuplicate(error)) this.note(error, primary);
  }

  /**
   * Runs `work` on a connection to the primary, and aborts the work when a newer primary is found.
   * The search for a newer primary continues while a statement hangs.
   * @param work must send its statements with {@link send}, which enforces the limits
   */
  async onPrimary<T>(
    { primary, signal, deadline: endsAt }: Attempt,
    work: (session: Session) => Promise<T>,
  ): Promise<T> {
    const { topology } = this.options;
    const { member } = primary.pool;
    const timeoutMs = Math.min(endsAt - performance.now() + CLEANUP_MS, MAX_TIMER_MS);
    using deadline = statementDeadline(member, timeoutMs, signal);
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

  /** Sends one packet on a session from {@link onPrimary}, within the attempt's limits. */
  async send(session: Session, attempt: Attempt, packet: Packet): Promise<Results> {
    try {
      return await sendWatched(session, attempt.primary.pool, packet, attempt);
    } catch (cause) {
      // The commit procedure reports a missed deadline as a lost epoch, although the member is fine.
      const isLate =
        (cause as DriverError).errno === ER_READ_ONLY_MODE && performance.now() >= attempt.deadline;
      throw isLate || denialOf(cause) === 'late' ? new AttemptAbandoned('late', { cause }) : cause;
    }
  }

  /** Runs a query on the primary. */
  query(attempt: Attempt, sql: string, values: readonly unknown[] = []): Promise<Results> {
    return this.#detached(attempt, (session) => this.send(session, attempt, { sql, values }));
  }

  /**
   * Like {@link onPrimary}, but if the caller aborts, SQL that was already sent keeps its connection
   * and runs on. A retry then finds its result instead of starting over, and need not log in again.
   */
  async #detached<T extends object>(
    { signal, ...attempt }: Attempt,
    work: (session: Session) => Promise<T>,
  ): Promise<T> {
    signal?.throwIfAborted();
    const sent = this.onPrimary(attempt, async (session) =>
      signal?.aborted ? undefined : work(session),
    );
    const result = await (signal === undefined ? sent : unlessAborted(sent, signal));
    if (result === undefined) throw signal?.reason;
    return result;
  }

  /**
   * Sends a transaction as one packet. Closes the connection if the transaction fails.
   * @param packet the statements, which must end with {@link commitOnce}
   * @throws AttemptAbandoned, or the driver's error. {@link denialOf} tells if an attempt has committed
   */
  async commit(attempt: Attempt, { sql, values }: Packet, checks: Checks = {}): Promise<Commit> {
    const outcome = await this.#detached(attempt, async (session) => {
      const packet = { sql: `${admit(session, attempt.deadline, checks)};\n${sql}`, values };
      try {
        return readCommit(await this.send(session, attempt, packet), attempt.primary);
      } catch (error) {
        // After a denial, nothing has run, so keep the connection.
        if (denialOf(error) !== undefined) return { denied: error };
        const leftMs = attempt.deadline - performance.now();
        if (checks.claim && attempt.signal?.aborted && Number.isFinite(leftMs) && isRefusal(error))
          this.#lateRefusals.add(checks.claim, attempt.primary.epoch, error, leftMs);
        throw error;
      }
    });
    if (!('denied' in outcome)) return outcome;
    throw denialOf(outcome.denied) === 'running' ? new AttemptAbandoned('running') : outcome.denied;
  }

  /**
   * Executes a write in a transaction of its own, in one packet.
   * @throws Final when MySQL refuses the statements, or the key was used for another write
   */
  async execute<T>(write: Write, attempt: Attempt): Promise<Written<T>> {
    const startedAt = performance.now();
    let isPoll = false;
    try {
      const refusal = this.#lateRefusals.get(write.claim, attempt.primary.epoch);
      if (refusal !== undefined) throw await this.#whenIdle(refusal, write.claim, attempt);
      const packet = toPacket(write);
      const looksUp = write.isRetry === true || startedAt - this.#slowAt < LOOK_UP.forMs;
      return readWritten<T>(await this.commit(attempt, packet, { claim: write.claim, looksUp }));
    } catch (error) {
      isPoll = isDuplicate(error);
      if (!isRefusal(error)) throw error;
      return await this.confirmRefusal(error, attempt, write.claim);
    } finally {
      const now = performance.now();
      if (isPoll || now - startedAt > LOOK_UP.afterMs) this.#slowAt = now;
      if (!isPoll) this.options.events.sent?.(1);
    }
  }

  /**
   * Returns the refusal of an earlier attempt, once it is the last word.
   * @throws AttemptAbandoned while an attempt of another process is running, which may yet succeed
   */
  async #whenIdle(refusal: unknown, claim: Claim, attempt: Attempt): Promise<unknown> {
    const { sets } = await this.query(attempt, 'SELECT IS_FREE_LOCK(?) AS isFree', [lockOf(claim)]);
    if (Number(sets[0]?.[0]?.['isFree']) !== 1) throw new AttemptAbandoned('running');
    this.#lateRefusals.delete(claim, attempt.primary.epoch);
    return refusal;
  }

  /**
   * Rules out two misleading causes before a write's error is reported to the caller.
   * - An earlier attempt of the same write committed, causing a duplicate key, for example. This
   * method then returns the earlier attempt's result.
   * - The error was caused by unreplicated rows, which a failover could lose. So this method waits
   * until a replica has acknowledged a later commit on the same primary.
   * @throws Final with the error as its cause, if no earlier attempt committed
   */
  async confirmRefusal<T>(
    error: unknown,
    attempt: Attempt,
    claim: Claim,
    parse = fromJson,
  ): Promise<Written<T>> {
    // If an earlier attempt committed, the SQL below returns that attempt's result. Otherwise the
    // SQL commits a dummy idempotency key. A replica's acknowledgment of that commit proves that
    // the rows that caused the error are replicated too.
    const first = `SELECT key_hash FROM idempotency_key
      WHERE key_hash IN (${keysOf(claim).map(hexLiteral).join(', ')})
      ORDER BY key_hash = ${hexLiteral(claim.key)} DESC LIMIT 1`;
    const sql = commitOnce(`COALESCE((${first}), ?), ?, IF(EXISTS (${first}), NULL, 'null')`);
    const values = [randomBytes(32), claim.request];
    const written = readWritten<T>(await this.commit(attempt, { sql, values }), parse);
    if (written.isReplay) return written;
    if (denialOf(error) === 'stored') throw new AttemptAbandoned('purged');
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
export interface Write extends Packet {
  /** SQL expression for the result, evaluated after the statements. */
  readonly result: string;
  readonly claim: Claim;
  /** Whether an earlier call may have applied the write. */
  readonly isRetry?: boolean;
}

/** Appends the SQL that stores the write's idempotency key, and commits. */
export const toPacket = ({ sql, values, result, claim }: Write): Packet => {
  const end = commitClaim(claim, result);
  // The line break is needed because the caller's SQL may end with a comment.
  return { sql: `${sql.replace(/;\s*$/, '')}\n; ${end}`, values };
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
