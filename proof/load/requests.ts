import type { EdgeFault } from '../../dashboard/server/proof.ts';
import type { Action } from '../history/entry.ts';

/*
 * Requests as their clients measured them: times, failures, connections. What was asked and
 * answered stands in the history, in proof/history/.
 */

/** A TCP connection of a client to nginx. Times are milliseconds on the drill's clock. */
export interface Connection {
  /** Number of the connection, from 1. */
  readonly id: number;
  readonly openedMs: number;
  /** The client's port; null: the system does not tell. */
  readonly localPort: number | null;
  /** Scheme, host and port of the server. */
  readonly address: string;
}

/** One request, from before it was sent until its answer was whole or given up. */
export interface TimedRequest {
  readonly action: Action;
  readonly worker: string;
  readonly startedMs: number;
  readonly endedMs: number;
  /** Why it counts as failed; null: it did not fail. */
  readonly failure: string | null;
  /** Null: no server accepted a connection, so nothing was sent. */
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

/** A client may notice so late that its nginx is gone, in milliseconds. */
export const NOTICED_MS = 3000;

/** Whether a request was on a connection of a broken nginx, and ended with it. */
export function isOnBroken(
  { connection, startedMs, endedMs }: Pick<TimedRequest, 'connection' | 'startedMs' | 'endedMs'>,
  { fromMs, untilMs, ports, addresses }: EdgeFault,
): boolean {
  if (endedMs < fromMs) return false;
  if (addresses !== undefined) {
    // A lost machine does not close connections: clients wait as long as their patience lasts.
    const isOpen = connection !== null && connection.openedMs <= untilMs && startedMs <= untilMs;
    return isOpen && addresses.has(connection.address);
  }
  if (endedMs > untilMs + NOTICED_MS) return false;
  const port = connection?.localPort ?? null;
  // The kernel gives a frozen nginx its share of the new connections, too.
  const isNew = connection !== null && connection.openedMs >= fromMs;
  return port === null || ports === null || ports.has(port) || isNew;
}

/** What a report says of all requests. Times are in milliseconds. */
export interface Figures {
  readonly requests: number;
  readonly acknowledgedWrites: number;
  /** Without those on connections of the broken nginx. */
  readonly failed: number;
  readonly failedOnBroken: number;
  /** The longest gap between write acknowledgments, and when it began. */
  readonly longestWriteGapMs: number;
  readonly longestWriteGapFromMs: number;
  /** Failed requests count, too: their clients waited. Those on the broken nginx do not. */
  readonly slowestWriteMs: number;
  readonly slowestReadMs: number;
}

/** @param broken the nginx whose connections may fail */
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

/** From the first of these times, or from the start if there is none, until the end. */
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
