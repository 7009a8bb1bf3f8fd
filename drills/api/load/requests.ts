import type { EdgeFault } from '../../../dashboard/server/test-load.ts';
import type { Action } from '../history/file-format.ts';

/*
 * Client-side measurements of requests: timing, failures and connections. The contents of requests
 * and responses are recorded separately, by drills/api/history/.
 */

/** A TCP connection of a client to nginx. Times are milliseconds on the drill's clock. */
export interface Connection {
  /** Number of the connection, from 1. */
  readonly id: number;
  readonly openedMs: number;
  /** The client's port, or null if the operating system does not report it. */
  readonly localPort: number | null;
  /** Scheme, host and port of the server. */
  readonly address: string;
}

/** One request, timed from just before it was sent until it completed or failed. */
export interface TimedRequest {
  readonly action: Action;
  readonly worker: string;
  readonly startedMs: number;
  readonly endedMs: number;
  /** The reason for the failure, or null if the request succeeded. */
  readonly failure: string | null;
  /** Null if no server accepted a connection, in which case nothing was sent. */
  readonly connection: Connection | null;
}

/** All requests of a load, in the order in which they ended. */
export interface Requests {
  readonly startedMs: number;
  readonly endedMs: number;
  readonly all: readonly TimedRequest[];
}

export const isWrite = ({ action }: Pick<TimedRequest, 'action'>): boolean =>
  action !== 'read' && action !== 'page';

/** The maximum time that a client may take to notice that its nginx is gone. */
export const NOTICED_MS = 3000;

/** Whether a request used a connection to a failed nginx during the fault. */
export function isOnBroken(
  { connection, startedMs, endedMs }: Pick<TimedRequest, 'connection' | 'startedMs' | 'endedMs'>,
  { fromMs, untilMs, ports, addresses, movedMs = untilMs }: EdgeFault,
): boolean {
  if (endedMs < fromMs) return false;
  if (addresses !== undefined) {
    // A failed machine does not close its connections, so a request to it ends only at the client's
    // timeout. Attribute such a request to the fault, even if the request ended long after the
    // fault did.
    const isOpen = connection !== null && connection.openedMs <= movedMs && startedMs <= untilMs;
    return isOpen && addresses.has(connection.address);
  }
  if (endedMs > untilMs + NOTICED_MS) return false;
  const port = connection?.localPort ?? null;
  // Also blame the nginx fault for failures on connections opened after the fault began, because
  // the kernel keeps assigning some new connections to a frozen nginx.
  const isNew = connection !== null && connection.openedMs >= fromMs;
  return port === null || ports === null || ports.has(port) || isNew;
}

/** The request statistics for a report. Times are in milliseconds. */
export interface Figures {
  readonly requests: number;
  readonly acknowledgedWrites: number;
  /** The number of failed requests, excluding those on connections to the failed nginx. */
  readonly failed: number;
  readonly failedOnBroken: number;
  /** The longest gap between write acknowledgments, and when it began. */
  readonly longestWriteGapMs: number;
  readonly longestWriteGapFromMs: number;
  /** The maximum latency, including failed requests but excluding those on the failed nginx. */
  readonly slowestWriteMs: number;
  readonly slowestReadMs: number;
}

/**
 * Computes the failure counts, write gap and latencies of a load.
 * @param broken an injected nginx fault, whose failed requests are counted separately
 */
export function figuresOf(requests: Requests, broken?: EdgeFault): Figures {
  const { all } = requests;
  const others = broken === undefined ? all : all.filter((one) => !isOnBroken(one, broken));
  const failures = (of: readonly TimedRequest[]): number =>
    of.filter(({ failure }) => failure !== null).length;
  const slowest = (of: readonly TimedRequest[]): number =>
    of.reduce((most, { startedMs, endedMs }) => Math.max(most, endedMs - startedMs), 0);
  const acknowledged = all.filter((one) => isWrite(one) && one.failure === null);
  const gap = longestGap(
    acknowledged.map(({ endedMs }) => endedMs).sort((a, b) => a - b),
    requests,
  );
  return {
    requests: all.length,
    acknowledgedWrites: acknowledged.length,
    failed: failures(others),
    failedOnBroken: failures(all) - failures(others),
    longestWriteGapMs: gap.ms,
    longestWriteGapFromMs: gap.fromMs,
    slowestWriteMs: slowest(others.filter(isWrite)),
    slowestReadMs: slowest(others.filter((one) => !isWrite(one))),
  };
}

/**
 * Finds the longest gap between consecutive times in `timesMs`, including the gap from the last
 * time to the end of the load test. If `timesMs` is empty, the whole test counts as one gap.
 */
function longestGap(
  timesMs: readonly number[],
  { startedMs, endedMs }: Requests,
): { readonly ms: number; readonly fromMs: number } {
  let longest = { ms: 0, fromMs: startedMs };
  let fromMs = timesMs[0] ?? startedMs;
  for (const toMs of [...timesMs, endedMs]) {
    if (toMs - fromMs > longest.ms) longest = { ms: toMs - fromMs, fromMs };
    fromMs = toMs;
  }
  return longest;
}
