import type { Api } from '../../common/kubernetes-client/api.ts';
import type { Clock } from '../ports.ts';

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
export async function watchLease<T>(
  { api, path, name, clock, changed }: LeaseWatch<T>,
  signal: AbortSignal,
): Promise<void> {
  const query = `watch=true&timeoutSeconds=${SERVER_ENDS_S}&fieldSelector=metadata.name%3D${name}`;
  while (!signal.aborted) {
    const paused = clock.sleep(AGAIN_MS, signal).catch(() => undefined);
    const dead = new AbortController();
    const cancel = clock.after(DEAD_MS, () => dead.abort());
    try {
      const ended = AbortSignal.any([signal, dead.signal]);
      const events = api.watch<{ type: string; object: T }>(`${path}?${query}`, ended);
      for await (const { type, object } of events)
        if (type === 'ADDED' || type === 'MODIFIED') changed(object);
    } catch {
      // The next request starts with the current version.
    }
    cancel();
    await paused;
  }
}
