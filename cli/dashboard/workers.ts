import { programPath } from '../../common/paths.ts';

/** The worker that serves the dashboard of a local stack. */
export const DASHBOARD_WORKER: string = programPath('cli/dashboard/thread.ts');

/** The worker that sends test requests while the dashboard is open, and checks the responses. */
export const LOAD_WORKER: string = programPath('drills/api/live/load-thread.ts');
