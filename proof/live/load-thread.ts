import { parentPort, Worker, workerData } from 'node:worker_threads';
import { programPath } from '../../common/paths.ts';
import type { Verdict } from '../../dashboard/protocol.ts';
import { sharedNow } from '../../dashboard/server/clock.ts';
import type { LoadData, LoadOrder, LoadReport } from '../../dashboard/server/proof.ts';
import { PageLoad, writersOf } from './load.ts';
import { NOTHING_FOUND, type CheckReport } from './messages.ts';
import { Traffic } from './traffic.ts';

/* The dashboard's clients have a thread of their own: neither the dashboard nor the checker delays them. */

const EVERY_MS = 100;
/** Every so many reports one with the verdict. While nothing is asked, there are no others. */
const VERDICT_EVERY = 2;
const IDLE_EVERY = 10;

const data = workerData as LoadData;
const traffic = new Traffic(sharedNow);
const checker = new Worker(programPath('proof/live/checker.ts'), { workerData: data });
const tell = (report: LoadReport): void => parentPort?.postMessage(report, []);
const onRefused = (status: number): void => tell({ kind: 'refused', status });
const load = new PageLoad({ ...data, onRefused }, traffic, (order) =>
  checker.postMessage(order, []),
);

let found = NOTHING_FOUND;

checker.on('message', (report: CheckReport) => {
  if (report.kind === 'removed') return load.removed();
  found = report.found;
  const more = `The history is in ${report.file}. To check it again, run npx holdfast history FILE.`;
  for (const text of report.wrong) tell({ kind: 'wrong', text, more });
});

parentPort?.on('message', (order: LoadOrder) => {
  if (order.kind === 'load') load.set(order.load, order.isFresh);
  else if (order.kind === 'shard') checker.postMessage(order, []);
  else traffic.edgeBroken(order.fault);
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
  if (news !== undefined) tell(news);
  if (reports % VERDICT_EVERY === 0) {
    tell({ kind: 'verdict', verdict: verdict(), isIdle: load.isIdle });
  }
  for (const text of traffic.failures()) tell({ kind: 'wrong', text, more: '' });
}, EVERY_MS);
