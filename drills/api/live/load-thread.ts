/*
 * The worker thread that runs the dashboard's test clients, so that neither the dashboard's server
 * nor the checker delays them. `load.ts` runs the clients in rounds, `traffic.ts` collects their
 * statistics, and `checker.ts` verifies each round in another thread.
 */

import { parentPort, Worker, workerData } from 'node:worker_threads';
import { programPath } from '../../../common/paths.ts';
import type { Verdict } from '../../../dashboard/protocol.ts';
import { sharedNow } from '../../../dashboard/server/clock.ts';
import type { LoadData, LoadCommand, LoadReport } from '../../../dashboard/server/test-load.ts';
import { DashboardLoad, writersOf } from './load.ts';
import { NOTHING_FOUND, type CheckReport } from './messages.ts';
import { Traffic } from './traffic.ts';

/** The interval between reports to the dashboard's server. */
const EVERY_MS = 100;
/**
 * Intervals, counted in reports to the dashboard. `VERDICT_EVERY` is how often a report includes
 * the results of the consistency check. `IDLE_EVERY` is how often a report is actually sent while
 * the test clients are idle.
 */
const VERDICT_EVERY = 2;
const IDLE_EVERY = 10;

const data = workerData as LoadData;
const traffic = new Traffic(sharedNow);
const checker = new Worker(programPath('drills/api/live/checker.ts'), { workerData: data });
const send = (report: LoadReport): void => parentPort?.postMessage(report, []);
const onRefused = (status: number): void => send({ kind: 'refused', status });
const load = new DashboardLoad({ ...data, onRefused }, traffic, (command) =>
  checker.postMessage(command, []),
);

let found = NOTHING_FOUND;

checker.on('message', (report: CheckReport) => {
  if (report.kind === 'removed') return load.removed();
  found = report.found;
  const more = `The history is in ${report.file}. To check it again, run npx holdfast history FILE.`;
  for (const text of report.wrong) send({ kind: 'violation', text: `${text} ${more}` });
});

parentPort?.on('message', (command: LoadCommand) => {
  if (command.kind === 'load') load.set(command.load, command.isFresh);
  else if (command.kind === 'shard') checker.postMessage(command, []);
  else traffic.edgeBroken(command.fault);
});

const verdict = (): Verdict => ({
  ...traffic.counts(),
  ...found,
  writers: writersOf(load.load),
  ...(load.isIdle && { comparedRows: 0 }),
});

let reports = 0;
setInterval(() => {
  reports += 1;
  if (load.isIdle && reports % IDLE_EVERY > 0) return;
  load.tick();
  const news = traffic.news();
  if (news !== undefined) send(news);
  if (reports % VERDICT_EVERY === 0) {
    send({ kind: 'verdict', verdict: verdict(), isIdle: load.isIdle });
  }
  for (const text of traffic.failures()) send({ kind: 'failure', text });
}, EVERY_MS);
