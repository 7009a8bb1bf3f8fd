import type { Api } from '../../../common/kubernetes-client/api.ts';
import type { Clock } from '../../ports.ts';

/** The server ends a watch after this time. One that lasts longer has a dead connection. */
const SERVER_ENDS_S = 25;
const DEAD_MS = 30_000;
/** The minimum interval between watch requests, ms. */
const AGAIN_MS = 1000;

interface LeaseWatch<T> {
  readonly api: Api;
  readonly path: string;
  readonly name: string;
  readonly clock: Clock;
  readonly changed: (lease: T) => void;
}

/**
 * Reports each version of a Lease until the signal aborts. Never rejects, and reports no failure:
 * the caller reads the Lease itself when a renewal is overdue.
 */
export async function watchLease<T>(watch: LeaseWatch<T>, signal: AbortSignal): Promise<void> {
  while (!signal.aborted)
    await Promise.allSettled([watchOnce(watch, signal), watch.clock.sleep(AGAIN_MS, signal)]);
}

/** Runs one watch request. With resourceVersion 0, it begins with the Lease in the API server's cache. */
async function watchOnce<T>(
  { api, path, name, clock, changed }: LeaseWatch<T>,
  signal: AbortSignal,
): Promise<void> {
  const query = `watch=true&resourceVersion=0&timeoutSeconds=${SERVER_ENDS_S}&fieldSelector=metadata.name%3D${name}`;
  const dead = new AbortController();
  using _timer = { [Symbol.dispose]: clock.after(DEAD_MS, () => dead.abort()) };
  const ended = AbortSignal.any([signal, dead.signal]);
  const events = api.watch<{ type: string; object: T }>(`${path}?${query}`, ended);
  for await (const { type, object } of events)
    if (type === 'ADDED' || type === 'MODIFIED') changed(object);
}
