import { setTimeout as sleep } from 'node:timers/promises';
import { CURSOR } from '../cursor.ts';
import type { Direction, Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { ReadAhead } from '../stream/read-ahead.ts';
import { stream } from '../stream/stream.ts';
import { Applier, type ApplierOptions } from './applier.ts';
import { RowsRejected } from './row-writer.ts';

const READ_AHEAD_BYTES = 2 * 1024 * 1024;
/** The minimum interval between batches, because each commit causes an fsync on every member. */
const BATCH_INTERVAL_MS = 20;
const LAG_INTERVAL_MS = 250;

export interface FollowOptions extends ApplierOptions {
  /** Called several times a second with the age of the oldest change that is not applied, or 0. */
  readonly onLag: (seconds: number) => void;
}

interface Backlog {
  /**
   * When the oldest unapplied change was written to the binary log, in Unix milliseconds; Infinity
   * if all changes are applied.
   */
  since?: number;
}

/**
 * Replicates the origin server's changes to the destination, each exactly once. Starts at the
 * cursor, a position that is stored on the destination, and returns when the cursor is deleted
 * or asks for a recopy.
 * Statements have no timeout, since DDL may take hours. The caller must therefore abort if a server
 * freezes.
 * @throws Unavailable, Broken, Rejected, or the signal's reason
 */
export async function follow(direction: Direction, options: FollowOptions): Promise<void> {
  const stop = new AbortController();
  const signal = AbortSignal.any([options.signal, stop.signal]);
  const backlog: Backlog = {};
  reportLag(direction.origin, backlog, { ...options, signal }).catch((error: unknown) =>
    stop.abort(error),
  );
  try {
    await apply(direction, backlog, { ...options, signal });
    return;
  } catch (error) {
    signal.throwIfAborted();
    const isAmbiguous = error instanceof RowsRejected && error.tables.length > 1;
    if (!isAmbiguous || options.separatesTables) throw error;
  } finally {
    stop.abort();
  }
  // Repeat the failed batch, to find out which table it failed on.
  await follow(direction, { ...options, separatesTables: true });
}

async function apply(
  direction: Direction,
  backlog: Backlog,
  options: ApplierOptions,
): Promise<void> {
  const { signal } = options;
  using destination = await MigrationSession.open(direction.destination, signal);
  const from = (await CURSOR.read(destination))?.value.position;
  if (from === undefined) return;
  const parts = new ReadAhead(stream(direction, from, signal), READ_AHEAD_BYTES);
  const applier = new Applier(destination, parts, from, { ...options, origin: direction.origin });
  while (!applier.hasArrived) {
    const { transaction, isIdle } = await parts.peek();
    if (transaction !== undefined) backlog.since = transaction.loggedAt;
    else if (isIdle) backlog.since = Infinity;
    const nextAt = performance.now() + BATCH_INTERVAL_MS;
    if (!(await applier.applyNext())) return;
    const restMs = nextAt - performance.now();
    if (transaction !== undefined && restMs > 0) await sleep(restMs, undefined, { signal });
  }
}

/**
 * Reports the replication lag periodically. All times come from the server that is replicated from
 * (`origin`), so clock skew has no effect.
 */
async function reportLag(
  origin: Server,
  backlog: Backlog,
  { signal, onLag }: FollowOptions,
): Promise<never> {
  using session = await MigrationSession.open(origin, signal);
  for (;;) {
    const now = Number(await session.value('SELECT UNIX_TIMESTAMP(NOW(3))'));
    if (backlog.since !== undefined) onLag(Math.max(0, now - backlog.since / 1000));
    await sleep(LAG_INTERVAL_MS, undefined, { signal });
  }
}
