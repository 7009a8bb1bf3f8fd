import { parentPort, workerData } from 'node:worker_threads';
import { dashboardKey, type DashboardData } from '../../platform/local/stack/dashboard.ts';
import { openLocal } from './local.ts';

/* Serves the dashboard of a local stack. Runs as a worker thread of the supervisor. */

const data = workerData as DashboardData;
await openLocal(data, {
  key: dashboardKey(data.dataDir),
  cut: (request) => parentPort?.postMessage(request, []),
});
parentPort?.postMessage('open', []);
