import { rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { DATABASE, USERS } from '../../../common/names.ts';
import { programPath } from '../../../common/paths.ts';
import { run } from '../../../common/system/run.ts';
import { percentile } from '../../../common/values/median.ts';
import { DRILL_LOAD, startLoad } from '../../../drills/api/load/load.ts';
import type { TimedRequest } from '../../../drills/api/load/requests.ts';
import { newMarker } from '../../../drills/run.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { primaryOf } from '../../../drills/stack/table.ts';
import type { OwnStack } from '../../../drills/stack/temporary-stack.ts';
import { rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { startStack } from '../servers/own-stack.ts';

/** Timeout for the replicas to apply the inserted rows. */
const APPLIED_MS = 120_000;
/** How long the load runs before and after the backup, to measure the baseline latency. */
const QUIET_MS = 15_000;

export const backup: Case = {
  name: 'backup',
  says: 'with 1 GB of data (--gigabytes): full backups, their effect on request latency, and a restore',
  run: async (context) => {
    const { testBed, signal, gigabytes, say } = context;
    await using started = await startStack(testBed, {
      repository: testBed.directory('repository'),
    });
    const { own, stack } = started;
    say(`inserting ${gigabytes} GB of data`);
    await fill(stack, gigabytes * 1e9, signal);
    await stack.waitForHealth(APPLIED_MS, signal);
    return await measured(context, own, stack);
  },
};

async function measured(
  { signal, say }: BenchContext,
  own: OwnStack,
  stack: Stack,
): Promise<readonly Row[]> {
  const restored = `${own.dataDir}-restored`;
  /** Runs a CLI command. @returns its duration in seconds */
  const holdfast = async (...args: readonly string[]): Promise<number> => {
    const startMs = performance.now();
    await run([process.execPath, programPath('cli/main.ts'), ...args], { signal, env: own.env });
    return (performance.now() - startMs) / 1000;
  };
  const takeBackup = (): Promise<number> => holdfast('backup', '--data', own.dataDir);
  try {
    say('first full backup');
    const first = await takeBackup();
    say('second full backup');
    const next = await takeBackup();
    say('restore');
    const restore = await holdfast('restore', '--data', restored, '--of', own.dataDir);
    say('full backup under load');
    return [
      limited('first full backup, verified', first, 60),
      limited('second full backup', next, 15),
      limited('restore, excluding startup', restore, 60),
      await latencyDuringBackup(stack, takeBackup, signal),
    ];
  } finally {
    rmSync(restored, { recursive: true, force: true });
  }
}

const limited = (what: string, seconds: number, limit: number): Row =>
  rowOf(what, 's', [seconds], { what: 'limit', values: [limit], target: ['≤', 1] });

/** Compares the p99 request latency during a full backup with the latency before and after. */
async function latencyDuringBackup(
  { urls }: Stack,
  takeBackup: () => Promise<number>,
  signal: AbortSignal,
): Promise<Row> {
  const now = (): number => performance.now();
  const load = startLoad(
    { urls, marker: newMarker(), now, notes: () => () => undefined },
    DRILL_LOAD,
  );
  try {
    await sleep(QUIET_MS, undefined, { signal });
    const fromMs = now();
    await takeBackup();
    const toMs = now();
    await sleep(QUIET_MS, undefined, { signal });
    const { all } = await load.stop();
    const isDuringBackup = ({ startedMs }: TimedRequest): boolean =>
      startedMs >= fromMs && startedMs <= toMs;
    const p99 = (requests: readonly TimedRequest[]): number =>
      percentile(
        requests.map(({ startedMs, endedMs }) => endedMs - startedMs),
        99,
      );
    const without = p99(all.filter((request) => !isDuringBackup(request)));
    return {
      ...rowOf('p99 latency during a backup', 'ms', [p99(all.filter(isDuringBackup))], {
        what: 'without a backup',
        values: [without],
        target: ['≤', 1.2],
      }),
      failed: all.filter(({ failure }) => failure !== null).length,
    };
  } finally {
    await load.stop();
  }
}

const BATCH = 1000;
/** The approximate size of a row in which every text column has its maximum length. */
const ROW_BYTES = 255 * 3 + 100 + 50;

/** Adds long rows through the primary. */
async function fill(stack: Stack, bytes: number, signal: AbortSignal): Promise<void> {
  const sql = await stack.sql(await primaryOf(stack, signal), USERS.service);
  const text = 'long '.repeat(51);
  const link = `https://example.com/${'x'.repeat(235)}`;
  const rows = Array.from({ length: BATCH }, (_, index) => [
    text,
    text,
    'x'.repeat(100),
    1000 + index,
    `2020-01-0${1 + (index % 9)}`,
    link,
  ]);
  const columns = 'address, suburb_name, property_type, price, sold_time, link';
  try {
    for (let left = Math.ceil(bytes / ROW_BYTES / BATCH); left > 0; left -= 1) {
      signal.throwIfAborted();
      await sql.query(`INSERT INTO ${DATABASE}.property (${columns}) VALUES ?`, [rows]);
    }
  } finally {
    sql.destroy();
  }
}
