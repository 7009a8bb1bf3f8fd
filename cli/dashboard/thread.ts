import { parentPort, workerData } from 'node:worker_threads';
import { identify } from '../../common/system/processes.ts';
import type { DashboardData } from '../../platform/local/stack/dashboard.ts';
import { adminKeyOf, openLocal } from './local.ts';

/* Serves the dashboard of a local stack. Runs as a worker thread of the supervisor. */

const data = workerData as DashboardData;
await openLocal(data, {
  adminKey: adminKeyOf(data.dataDir, identify(process.pid)),
  cut: (request) => parentPort?.postMessage(request, []),
});
parentPort?.postMessage('open', []);
