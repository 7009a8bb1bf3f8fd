import { until } from '../../../common/async/wait.ts';
import { TIMEOUT_MS } from '../large/operations.ts';
import { resetTable, runWorkload } from '../load/sysbench.ts';
import { rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { logIn, loginTo } from '../servers/application.ts';
import { runHoldfast } from '../servers/cli.ts';
import { startStack } from '../servers/stack.ts';

/** The size of a sysbench row with its secondary index. */
const ROW_BYTES = 250;
const TABLES = 4;
/** More clients do not raise the throughput. */
const CLIENTS = 64;

async function measure(context: BenchContext): Promise<readonly Row[]> {
  const { testBed, signal, gigabytes, seconds, say } = context;
  // The members cache all data, so that the primary writes as fast as it can.
  const settings = { HOLDFAST_MYSQL_BUFFER_POOL_MIB: String(Math.ceil(gigabytes * 2048)) };
  const repository = testBed.directory('repository');
  await using started = await startStack(testBed, { repository, settings });
  const { own, stack } = started;
  const holdfast = (...args: readonly string[]): Promise<void> => runHoldfast(args, signal);
  const login = await loginTo(stack, signal);
  await logIn(login);
  const rows = Math.ceil((gigabytes * 1e9) / ROW_BYTES / TABLES);
  const size = [`--tables=${TABLES}`, `--table-size=${rows}`];
  say(`inserting ${gigabytes} GB of data`);
  await resetTable(testBed, login, [...size, `--threads=${TABLES}`]);
  await stack.waitForHealth(TIMEOUT_MS, signal);
  say('full backup');
  // The first command may only join a backup that began before the data was complete.
  for (let count = 0; count < 2; count += 1) await holdfast('backup', '--data', own.dataDir);
  say(`writing for ${seconds} s`);
  const script = ['oltp_write_only', ...size, '--rand-type=uniform'];
  const written = await runWorkload(testBed, login, { script, clients: CLIENTS }, seconds);
  const end = new Date().toISOString();
  await until(
    { what: 'The upload of the binary logs', timeoutMs: TIMEOUT_MS, everyMs: 1000, signal },
    async () => ((await stack.status()).backup?.restorableUntil ?? '') > end || null,
  );
  await holdfast('stop', '--data', own.dataDir);
  say('restore');
  const startMs = performance.now();
  await holdfast('restore', '--data', testBed.directory('restored'), '--of', own.dataDir);
  const restoreSeconds = (performance.now() - startMs) / 1000;
  return [
    rowOf('replayed by a whole restore', 'transactions/s', [written.operations / restoreSeconds], {
      what: 'written by the primary',
      values: [written.perSecond],
      target: ['≥', 3],
    }),
    rowOf(`restore of ${gigabytes} GB and ${seconds} s of writes`, 's', [restoreSeconds]),
  ];
}

export const replay: Case = {
  name: 'replay',
  says: 'a restore of 1 GB (--gigabytes) and of --seconds of saturated oltp_write_only, against the rate of those writes',
  hasSlowDisk: true,
  run: measure,
};
