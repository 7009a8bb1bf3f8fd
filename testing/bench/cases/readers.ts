import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../common/async/wait.ts';
import { median } from '../../../common/values/median.ts';
import { DiskFaults } from '../../../drills/harness/disk-faults.ts';
import { TestStack } from '../../harness/test-stack.ts';
import { gatewayOf, SETTINGS } from '../../sites/pair.ts';
import { Writers } from '../../sites/writers.ts';
import { rowOf, type Row } from '../results.ts';
import { type BenchContext, type Case, inRounds } from '../rounds.ts';

const READER = 'reader-0';
const LOAD = { clients: 4, thinkMs: 20 };
const HOUR_SECONDS = 3600;
const RECOVERY_MS = 180_000;

interface Condition {
  readonly what: string;
  /** @returns what ends the condition */
  readonly begin: () => Promise<() => unknown>;
}

/** Inserts as many rows as the load does in an hour, in one transaction for each second. */
async function writeAnHour(stack: TestStack): Promise<void> {
  using root = await stack.connect();
  const values = Array.from({ length: (LOAD.clients * 1000) / LOAD.thinkMs }, () => '()').join();
  for (let second = 0; second < HOUR_SECONDS; second += 1)
    await root.query(`INSERT INTO shop.backlog VALUES ${values}`);
}

function conditionsOf(stack: TestStack, disk: DiskFaults): readonly Condition[] {
  const signal = (name: NodeJS.Signals): boolean =>
    process.kill(
      Number(readFileSync(join(stack.dataDir, READER, 'data/mysqld.pid'), 'utf8')),
      name,
    );
  const all: Record<string, Condition['begin']> = {
    'no reader': async () => {
      await stack.output('scale', 'reader=0');
      return () => stack.output('scale', 'reader=1');
    },
    'a working reader': async () => () => undefined,
    'a killed reader': async () => {
      signal('SIGKILL');
      return () => undefined;
    },
    'a frozen reader': async () => {
      signal('SIGSTOP');
      return () => signal('SIGCONT');
    },
    'a blocked applier': async () => {
      const report = await stack.connect(READER);
      await report.query('LOCK TABLES shop.item READ');
      return () => report.destroy();
    },
    'a backlog of an hour': async () => {
      const report = await stack.connect(READER);
      await report.query('LOCK TABLES shop.backlog READ');
      await writeAnHour(stack);
      return () => report.destroy();
    },
    'a full disk': async () =>
      disk.add({ member: READER, operations: ['write', 'create'], error: 'ENOSPC' }).remove,
  };
  return Object.entries(all).map(([what, begin]) => ({ what, begin }));
}

/** @throws Error unless the reader gets every row that the primary has now */
async function untilRecovered(stack: TestStack): Promise<void> {
  const count = async (server?: string): Promise<number> =>
    Number(await stack.query('SELECT COUNT(*) FROM shop.item', server));
  const rows = await count();
  const wait = { what: `The recovery of ${READER}`, timeoutMs: RECOVERY_MS, everyMs: 500 };
  await until(wait, async () => (await count(READER)) >= rows);
  await stack.healthy();
}

async function measure(context: BenchContext): Promise<readonly Row[]> {
  await using resources = new AsyncDisposableStack();
  const disk = await DiskFaults.build(context.testBed.directory('disk-faults'));
  const stack = await TestStack.create({ env: disk.env });
  resources.defer(stack.discard);
  await stack.start(...SETTINGS);
  await stack.output('database', 'create', 'shop');
  await stack.query('CREATE TABLE shop.item (id INT PRIMARY KEY)');
  await stack.query('CREATE TABLE shop.backlog (id INT AUTO_INCREMENT PRIMARY KEY)');
  await stack.output('scale', 'reader=1');
  const login = await stack.loginOf('shop');
  const writers = new Writers(login);
  resources.defer(async () => void (await writers.stop()));
  await writers.add(gatewayOf(stack), LOAD.clients, LOAD.thinkMs);
  using session = await stack.logIn(login);

  const conditions = conditionsOf(stack, disk);
  const results = await inRounds(conditions, context, async ({ begin }) => {
    await untilRecovered(stack);
    const primary = await stack.primary();
    const end = await begin();
    const latencies: number[] = [];
    for (const endsAt = performance.now() + context.seconds * 1000; performance.now() < endsAt;) {
      const beganAt = performance.now();
      await session.query(`INSERT INTO item VALUES (${writers.newId()})`);
      latencies.push(performance.now() - beganAt);
      await sleep(LOAD.thinkMs);
    }
    writers.takeLongest();
    stack.signal(primary, 'SIGKILL');
    await writers.more();
    const gapMs = writers.takeLongest();
    await end();
    return { latencyMs: median(latencies), gapMs };
  });
  await untilRecovered(stack);

  const [without = [], ...others] = results;
  const figures = { latencyMs: 'commit latency', gapMs: 'write gap' } as const;
  return (['latencyMs', 'gapMs'] as const).flatMap((key) =>
    others.map((runs, index) =>
      rowOf(
        `${figures[key]} with ${conditions[index + 1]?.what}`,
        'ms',
        runs.map((run) => run[key]),
        {
          what: 'no reader',
          values: without.map((run) => run[key]),
          target: ['≤', 1.1],
        },
      ),
    ),
  );
}

export const readers: Case = {
  name: 'readers',
  says: 'commit latency, and the write gap at a kill of the primary, while a reader works or fails',
  suite: 'reader',
  notInProduction: 'its disk faults replace those conditions',
  run: measure,
};
