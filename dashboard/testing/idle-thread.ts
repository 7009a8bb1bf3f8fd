import { parentPort } from 'node:worker_threads';
import type { LoadCommand, LoadReport } from '../server/test-load.ts';

/* A stub of the test clients' thread. It sends nothing, and reports many failures for each load. */

const counts = { requests: 900, failed: 500, endedWithEdge: 0, acknowledged: 400, writers: 1 };
const found = { lost: 0, twice: 0, wrongReads: 0, comparedAt: null, comparedRows: 0 };
const report = (one: LoadReport): void => parentPort?.postMessage(one, []);

parentPort?.on('message', (command: LoadCommand) => {
  if (command.kind !== 'load') return;
  const text = `load ${command.load}: ${'a request for the canary failed. '.repeat(20)}`;
  for (let count = 0; count < counts.failed; count += 1) report({ kind: 'failure', text });
  const verdict = { ...counts, ...found, longestPauseMs: null };
  report({ kind: 'verdict', verdict, isIdle: command.load === 'off' });
});
