import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { LOOPBACK } from '../../../common/names.ts';
import { requireRunning } from '../commands/running.ts';
import { readSecrets } from './data-directory.ts';
import { baseOf, pathsIn, portsFrom } from './layout.ts';

/** The key is in the fragment, which a browser sends to no server. */
export const linkTo = (port: number, key: string): string =>
  `http://${LOOPBACK}:${port}/#key=${key}`;

/**
 * Derives the key of the dashboard that a running stack serves. It takes the data directory's
 * secrets to compute, and changes with each start.
 * @throws NotRunningError
 */
export function dashboardKey(dataDir: string): string {
  const { pid, born } = requireRunning(dataDir).supervisor;
  return createHmac('sha256', `dashboard-key:${readSecrets(pathsIn(dataDir).secrets).cookie}`)
    .update(JSON.stringify([pid, born]))
    .digest('base64url')
    .slice(0, 32);
}

/** The link to the dashboard that a running stack serves. @throws NotRunningError */
export const dashboardLink = (dataDir: string): string =>
  linkTo(portsFrom(baseOf(requireRunning(dataDir).statusPort)).page, dashboardKey(dataDir));

/** The `workerData` of the dashboard's worker thread. */
export interface DashboardData {
  /** The absolute path of the stack's data directory. */
  readonly dataDir: string;
  readonly statusPort: number;
  readonly dashboardPort: number;
  /** The API's base URL, without a path. */
  readonly url: string;
  /**
   * Whether the stack was started with `--links`, so that the dashboard can partition processes.
   */
  readonly canCut: boolean;
  /** The setting `local.dashboard`. */
  readonly mode: 'demo' | 'read-only';
}

/** A request from the dashboard to the supervisor to partition or reconnect a process. */
export interface DashboardRequest {
  readonly part: string;
  readonly isCut: boolean;
}

export interface DashboardOptions {
  /** The path of the worker's script. */
  readonly worker: string;
  readonly data: DashboardData;
  /** Adds an event to the supervisor's event log. */
  readonly say: (text: string) => void;
  readonly cut: (request: DashboardRequest) => void;
}

const RESTART_AFTER_MS = 1000;

/**
 * Serves the dashboard from a worker thread of the supervisor. The thread keeps running when the
 * user kills or freezes the stack's processes, and cannot block the supervisor. A failed thread is
 * restarted.
 * @returns a function that stops the thread
 */
export async function openDashboard({
  worker,
  data,
  say,
  cut,
}: DashboardOptions): Promise<() => Promise<void>> {
  let isOver = false;
  let timer: NodeJS.Timeout | undefined;
  const start = (): Worker => {
    const started = new Worker(worker, { workerData: data });
    started.on('error', ({ message }) =>
      say(`the dashboard failed and is being restarted: ${message}`),
    );
    started.on('message', (request: DashboardRequest | 'open') => {
      if (request !== 'open') cut(request);
    });
    started.on('exit', () => {
      if (!isOver)
        timer = setTimeout(() => {
          thread = start();
        }, RESTART_AFTER_MS);
    });
    return started;
  };
  let thread = start();
  await once(thread, 'message').catch(() => undefined);
  return async () => {
    isOver = true;
    clearTimeout(timer);
    await thread.terminate();
  };
}
