/*
 * The dashboard shows a running stack in the browser, and lets the user inject faults into it.
 *
 * - `server/` polls the stack (`watched-stack.ts`) through a platform adapter (`local.ts`,
 *   `kubernetes.ts`), and serves events and commands over HTTP (`server.ts`). `test-load.ts` runs
 *   the test clients of `drills/api/live/`. `live-backend.ts` connects these modules.
 * - `server/http/server.ts` decides who gets what, and `server/access/public.ts` lists what needs no key.
 * - `server/view.ts` and `server/log.ts` arrange what `holdfast status` and `holdfast events` show.
 *   The dashboard has no opinion of its own: to change what it says, change `platform/status/`.
 * - `protocol.ts` defines the events and commands, and `browser/` draws the latest of each kind.
 */

import { serveDashboard } from './http/server.ts';
import { LiveBackend, type LiveOptions } from './live-backend.ts';

/** A running dashboard server. */
export interface OpenDashboard {
  /** The URL with the key. */
  readonly link: string;
  /**
   * Stops the server and the test clients.
   * @param signal aborts the wait for the test clients' rows to be deleted
   */
  readonly close: (signal: AbortSignal) => Promise<void>;
}

/**
 * Serves the dashboard of a stack.
 * @param options.port 0 selects a free port
 * @param options.key default: a random one
 */
export async function openDashboard(
  options: LiveOptions & { readonly port: number; readonly key?: string | undefined },
): Promise<OpenDashboard> {
  const backend = new LiveBackend(options);
  const served = await serveDashboard(options.port, backend, options.key);
  const close = async (signal: AbortSignal): Promise<void> => {
    served.close();
    await backend.close(signal);
  };
  return { link: served.link, close };
}
