import { parentPort } from 'node:worker_threads';
import type { LoadOrder, LoadReport } from '../server/proof.ts';

/* A stub of the test clients' thread. It reports each load to the event log, and sends nothing. */

parentPort?.on('message', (order: LoadOrder) => {
  if (order.kind !== 'load') return;
  const report: LoadReport = { kind: 'wrong', text: `load ${order.load}`, more: '' };
  parentPort?.postMessage(report, []);
});
