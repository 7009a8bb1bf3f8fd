import { setTimeout as sleep } from 'node:timers/promises';
import { median } from '../../../common/values/median.ts';
import { fillConcurrently } from '../large/concurrent-fill.ts';
import { resetTable, runPerSecond } from '../load/sysbench.ts';
import type { Cluster } from '../peers/cluster.ts';
import { groupReplication } from '../peers/group-replication.ts';
import { holdfast } from '../peers/holdfast.ts';
import { LABELS } from '../peers/labels.ts';
import { rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { logIn } from '../servers/application.ts';

/** The size of a sysbench row with its secondary index. */
const ROW_BYTES = 250;
const CLIENTS = 16;
const AFTER_SECONDS = 40;
/** The earlier rate is the median of this many seconds before the kill. */
const EARLIER_SECONDS = 20;

async function fill(context: BenchContext, cluster: Cluster, rows: number): Promise<void> {
  const login = { port: (await cluster.healthy()).primary.port, password: cluster.password };
  await logIn(login);
  await resetTable(context.testBed, login, ['--table-size=0']);
  const values = `FLOOR(RAND() * ${rows}), LEFT(REPEAT(UUID(), 4), 119), LEFT(REPEAT(UUID(), 2), 59)`;
  await fillConcurrently(context, cluster, { table: 'sbtest1', rows, values });
}

async function throughKill(
  { testBed, seconds, signal, say }: BenchContext,
  [what, { healthy, password }]: readonly [string, Cluster],
  rows: number,
): Promise<readonly Row[]> {
  const { primary, replicas, endpoint } = await healthy();
  // sysbench cannot log in to a server that has not cached its password.
  for (const { port } of [primary, ...replicas]) await logIn({ port, password });
  const script = ['oltp_read_write', `--table-size=${rows}`, '--rand-type=pareto'];
  const login = { port: endpoint.port, password };
  const [{ rates, failures }] = await Promise.all([
    runPerSecond(testBed, login, { script, clients: CLIENTS }, seconds + AFTER_SECONDS),
    sleep(seconds * 1000, undefined, { signal }).then(() => process.kill(primary.pid, 'SIGKILL')),
  ]);
  say(`${what}: transactions in each second: ${rates.map((rate) => Math.round(rate)).join(' ')}`);
  const earlier = median(rates.slice(Math.max(0, seconds - 1 - EARLIER_SECONDS), seconds - 1));
  // sysbench's clock starts a little later, so the kill is at the end of the previous second.
  const recovery = 1 + rates.slice(seconds).findIndex((rate) => rate >= 0.9 * earlier);
  return [
    rowOf(`${what}: restarts of sysbench after an error`, 'count', [failures]),
    rowOf(`${what}: before the kill`, 'transactions/s', [earlier]),
    rowOf(`${what}: until a second has 90% of that rate`, 's', [recovery || AFTER_SECONDS]),
    rowOf(`${what}: median of the ten seconds after the kill`, 'transactions/s', [
      median(rates.slice(seconds, seconds + 10)),
    ]),
  ];
}

export const skewedKill: Case = {
  name: 'skewed-kill',
  says: 'sysbench oltp_read_write on 1 GB (--gigabytes) and a slow disk, through a kill: holdfast and Group Replication',
  notInProduction: 'its other clusters would not have the same conditions',
  hasSlowReads: true,
  run: async (context) => {
    const { testBed, gigabytes, say } = context;
    testBed.bufferPoolMiB = Math.ceil(gigabytes * 512);
    const rows = Math.ceil((gigabytes * 2 ** 30) / ROW_BYTES);
    const results: Row[] = [];
    for (const [what, start] of [
      [LABELS.synced, holdfast],
      [LABELS.group, groupReplication],
    ] as const) {
      const cluster = await start(testBed);
      testBed.slowDisk?.set(false);
      await fill(context, cluster, rows);
      testBed.slowDisk?.slowReads();
      say(`${what}: running, and then killing the primary`);
      results.push(...(await throughKill(context, [what, cluster], rows)));
      await cluster.suspend?.();
    }
    return results;
  },
};
