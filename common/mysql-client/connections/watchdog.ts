import { DeadlineError, AttemptAbandoned } from '../errors.ts';
import type { MemberPool, Results, Session } from './connections.ts';

/** The interval at which the server is asked whether it still runs a statement. */
const CHECK_MS = 3000;
/** The first interval for a batch. One that is executing at two checks in a row is split. */
const BATCH_CHECK_MS = 200;
/** Timeout of a check, and of a KILL. */
const QUERY_MS = 1000;

/** An account needs no privilege to see or kill its own sessions. */
const ACTIVITY = 'SELECT COMMAND AS command, STATE AS state FROM performance_schema.processlist';

/** One or more statements, and the values for their placeholders. */
export interface Packet {
  readonly sql: string;
  readonly values: readonly unknown[];
}

/** What limits a statement on the primary. */
export interface Limits {
  /** The time after which the write must not commit, on the clock of `performance.now()`. */
  readonly deadline: number;
  /** Aborted when the caller stops waiting. */
  readonly signal?: AbortSignal;
  /** Whether the statement has several writes, which would be faster in parallel if they are slow. */
  readonly isBatch?: boolean;
}

type Activity =
  /** The statement or its response was lost. */
  | 'idle'
  | 'executing'
  /** The statement waits for a table or the whole server, as any other would. */
  | 'waiting'
  | 'committing'
  | 'unknown';

/**
 * Sends a packet, and waits for as long as the server works on it and the limits allow. A fixed
 * timeout could not tell a slow statement from a dead connection.
 * @param pool other connections to the same member
 * @throws the driver's error, AttemptAbandoned or DeadlineError. The last two close the session
 */
export async function sendWatched(
  session: Session,
  pool: MemberPool,
  { sql, values }: Packet,
  { deadline, signal, isBatch = false }: Limits,
): Promise<Results> {
  const sentAt = performance.now();
  const outcome = Promise.withResolvers<Results>();
  let timer: NodeJS.Timeout | undefined;
  let isSettled = false;
  const isOver = (): boolean => isSettled || session.lost;
  const timeout = (): Error =>
    new DeadlineError(`A statement on ${pool.member.name}`, performance.now() - sentAt);

  function abandon(reason: Error, activity: Activity): void {
    // Close the session first, so that the KILL cannot hit another write. If a commit has just
    // begun, it still waits for its acknowledgment. The KILL only saves work, so it may fail.
    session.destroy();
    outcome.reject(reason);
    if (activity === 'executing' || activity === 'waiting')
      pool.run('KILL ?', [session.id], { deadlineMs: QUERY_MS }).catch(() => undefined);
  }

  async function check(intervalMs: number, before?: Activity): Promise<void> {
    if (isOver()) return;
    const activity = await activityOf(session, pool);
    if (isOver()) return;
    // With a deadline, the statement outlives its caller, so that a retry can collect the result.
    const isExpired = Number.isFinite(deadline)
      ? performance.now() >= deadline
      : signal?.aborted === true;
    // A response may be on its way, so allow it some time.
    const isLost = activity === 'idle' && performance.now() - sentAt >= CHECK_MS;
    if (isExpired) abandon(new AttemptAbandoned('expired'), activity);
    else if (isLost) abandon(timeout(), activity);
    else if (isBatch && activity === 'executing' && before === 'executing')
      abandon(new AttemptAbandoned('slow batch'), activity);
    else schedule(activity === 'executing' ? intervalMs : 2 * intervalMs, activity);
  }

  function schedule(intervalMs: number, before?: Activity): void {
    const ms = Math.min(intervalMs, CHECK_MS, Math.max(0, deadline - performance.now()) + 1);
    timer = setTimeout(() => void check(intervalMs, before), ms).unref();
  }

  schedule(isBatch ? BATCH_CHECK_MS : CHECK_MS);
  session.send(sql, values).then(outcome.resolve, outcome.reject);
  try {
    return await outcome.promise;
  } finally {
    isSettled = true;
    clearTimeout(timer);
  }
}

async function activityOf({ id }: Session, pool: MemberPool): Promise<Activity> {
  const results = await pool
    .run(`${ACTIVITY} WHERE ID = ?`, [id], { deadlineMs: QUERY_MS })
    .catch(() => undefined);
  if (results === undefined) return 'unknown';
  const [row] = results.sets[0] ?? [];
  if (row === undefined || row['command'] === 'Sleep') return 'idle';
  const state = String(row['state']);
  if (/^waiting for (?:handler commit|semi-sync)/i.test(state)) return 'committing';
  return /^waiting for/i.test(state) ? 'waiting' : 'executing';
}
