import type { Context } from 'koa';
import {
  type Client,
  Deadline,
  KeyReused,
  Unconfirmed,
  type Written,
  unlessAborted,
} from '../../common/mysql-client/index.ts';
import { HTTP } from '../../common/names.ts';
import { isAbandoned } from './abandoned.ts';
import { Problem, notNow } from './errors.ts';
import { type SeenCookie, readNginx, requestKeys } from './headers.ts';

/**
 * While a write runs or waits for a primary, Koa periodically asks nginx to resend the request, since
 * nginx takes a long silence for a frozen process. SQL that was already sent runs on, and the resent
 * request waits for its result. If no more than this many milliseconds remain until the write's
 * deadline, Koa keeps the request instead.
 */
const LAST_MS = 1500;
/** The interval between those requests. */
const AGAIN_MS = 1000;
/** The timeout of a write, including the time spent in nginx. */
const DEADLINE_MS = 10_000;

/** Options for the MySQL client: the request's idempotency keys and its limits. */
export interface WriteLimits {
  readonly once: string;
  readonly alias?: string;
  /** SQL that runs before an insert and may refuse it. Set only for a sharded table. */
  readonly guard?: string;
  /** Whether this is a retry by nginx. */
  readonly isRetry?: boolean;
  /** Aborted when this process stops waiting for the write. */
  readonly signal: AbortSignal;
  /** The time after which the write must not commit, on the clock of `performance.now()`. */
  readonly deadline: number;
}

/**
 * Applies a request's write exactly once, even if the request is retried.
 * @throws Problem 422 when the key was used for another request, 503 when the outcome is unknown
 */
export type Write = <T>(
  ctx: Context,
  work: (db: Client, limits: WriteLimits) => Promise<Written<T>>,
) => Promise<T>;

export interface WriteParts {
  readonly db: Client;
  readonly cookie: Pick<SeenCookie, 'write'>;
  /** Aborted when this process stops. */
  readonly stopping: AbortSignal;
  readonly startupCheck?: () => Promise<unknown> | undefined;
}

export const createWrite =
  ({ db, cookie, stopping, startupCheck }: WriteParts): Write =>
  async (ctx, work) => {
    const keys = requestKeys(ctx);
    const nginx = readNginx(ctx.headers);
    const deadline = ctx.state.receivedAt + DEADLINE_MS - (nginx?.waitedMs ?? 0);
    const isGone = await isAbandoned(ctx.req.socket);
    const leftMs = deadline - performance.now();
    // An earlier attempt may have been applied, so the outcome is unknown even in this case.
    if (isGone || leftMs <= 0) throw notNow(UNKNOWN, undefined, 'WRITE_UNCONFIRMED');
    const isRetry = (nginx?.waitedMs ?? 0) > AGAIN_MS / 2;
    const goesBack = nginx !== undefined && leftMs > LAST_MS;
    // When this process begins to shut down, abort the writes that are waiting for a primary, so
    // that nginx retries them on another process. Do not abort writes that arrive later, because
    // nginx might then resend them to this process in a loop.
    const stop = nginx !== undefined && !stopping.aborted ? stopping : undefined;
    const timeoutError = (): Error => new Error('No primary confirmed the write in time');
    using turn = new Deadline(goesBack ? AGAIN_MS : leftMs, timeoutError, stop);
    const { signal } = turn;
    try {
      const check = startupCheck?.();
      if (check !== undefined) await unlessAborted(check, signal);
      const { result, position } = await work(db, { ...keys, isRetry, signal, deadline });
      ctx.set('set-cookie', cookie.write(position, ctx.get('x-forwarded-proto') === 'https'));
      return result;
    } catch (cause) {
      if (cause instanceof KeyReused) throw keyReused(cause);
      if (!signal.aborted && !(cause instanceof Unconfirmed)) throw cause;
      // This header makes nginx resend the request, with the same body and ID, to the next process.
      if ((goesBack || stop?.aborted) && performance.now() < deadline)
        ctx.set(HTTP.accelRedirect, HTTP.againLocation);
      throw notNow(UNKNOWN, cause, 'WRITE_UNCONFIRMED');
    }
  };

const keyReused = (cause: KeyReused): Problem =>
  new Problem(
    422,
    {
      code: 'IDEMPOTENCY_KEY_REUSED',
      detail:
        'This Idempotency-Key was used for a different request. Use a new key for a new request',
    },
    { cause },
  );

const UNKNOWN =
  'The write timed out and its outcome is unknown. Retry with the same Idempotency-Key. ' +
  'Without a key, check whether the write was applied before you retry';
