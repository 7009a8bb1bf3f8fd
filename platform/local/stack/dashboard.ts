import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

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
