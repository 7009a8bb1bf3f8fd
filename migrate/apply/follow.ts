import { setTimeout as sleep } from 'node:timers/promises';
import { CURSOR } from '../cursor.ts';
import { Unavailable } from '../errors.ts';
import type { Direction } from '../server.ts';
import { Session } from '../session.ts';
import { ReadAhead } from '../stream/read-ahead.ts';
import { stream } from '../stream/stream.ts';
import { Applier } from './applier.ts';

const READ_AHEAD_BYTES = 2 * 1024 * 1024;
/** The least time from one batch to the next, since each syncs the disks of all members. */
const BATCH_INTERVAL_MS = 20;
const PROBE = { intervalMs: 250, timeoutMs: 10_000 };

export interface FollowOptions {
  readonly signal: AbortSignal;
  /** Called several times a second with the age of the oldest change that is not applied, or 0. */
  readonly onLag: (seconds: number) => void;
}

interface Backlog {
  /** When the origin logged the oldest change that is not applied; Infinity if there is none. */
  since?: number;
}

/**
 * Applies the origin's changes after the destination's cursor, each exactly once, until the cursor
 * is removed.
 * @throws Unavailable, Broken, Rejected, or the signal's reason
 */
export async function follow(direction: Direction, options: FollowOptions): Promise<void> {
  const stop = new AbortController();
  const signal = AbortSignal.any([options.signal, stop.signal]);
  const backlog: Backlog = {};
  // A frozen server closes no connection, and DDL may take hours. So only the probes have a timeout.
  const watchdog = setTimeout(
    () => stop.abort(new Unavailable('The source or the cluster does not respond')),
    PROBE.timeoutMs,
  );
  probe(direction, signal, (now) => {
    watchdog.refresh();
    if (backlog.since !== undefined) options.onLag(Math.max(0, now - backlog.since) / 1000);
  }).catch((error: unknown) => stop.abort(error));
  try {
    await apply(direction, backlog, signal);
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    clearTimeout(watchdog);
    stop.abort();
  }
}

async function apply(direction: Direction, backlog: Backlog, signal: AbortSignal): Promise<void> {
  using destination = await Session.open(direction.destination, signal);
  const from = (await CURSOR.read(destination))?.value.position;
  if (from === undefined) return;
  const parts = new ReadAhead(stream(direction, from, signal), READ_AHEAD_BYTES);
  const applier = new Applier(destination, parts, from, { origin: direction.origin, signal });
  for (;;) {
    const { transaction, isIdle } = await parts.peek();
    if (transaction !== undefined) backlog.since = transaction.loggedAt;
    else if (isIdle) backlog.since = Infinity;
    const nextAt = performance.now() + BATCH_INTERVAL_MS;
    if (!(await applier.applyNext())) return;
    const restMs = nextAt - performance.now();
    if (transaction !== undefined && restMs > 0) await sleep(restMs, undefined, { signal });
  }
}

/** @param onResponse gets the origin's time, so that the lag depends on no other clock */
async function probe(
  direction: Direction,
  signal: AbortSignal,
  onResponse: (originMs: number) => void,
): Promise<never> {
  using origin = await Session.open(direction.origin, signal);
  using destination = await Session.open(direction.destination, signal);
  for (;;) {
    await destination.confirm();
    if (origin.server.kind === 'cluster') await origin.confirm();
    onResponse(1000 * Number(await origin.value('SELECT UNIX_TIMESTAMP(NOW(3))')));
    await sleep(PROBE.intervalMs, undefined, { signal });
  }
}
