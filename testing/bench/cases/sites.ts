import { setTimeout as sleep } from 'node:timers/promises';
import type { SqlSession } from '../../../drills/harness/sql.ts';
import { connectAsRoot } from '../../../drills/harness/stack.ts';
import type { TestStack } from '../../harness/test-stack.ts';
import { gatewayOf, type Pair, startEast } from '../../sites/pair.ts';
import { startDistantWest, switchSites } from '../../sites/switches.ts';
import { Writers } from '../../sites/writers.ts';
import { insertBulk, replicated, requireSpace } from '../large/fill.ts';
import { rowOf, type Row } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';

const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'];
const SMALL_GIGABYTES = 0.05;
const CLIENTS = 16;
const FLEET = { clients: 200, thinkMs: 5000 };
const SAMPLE_MS = 200;

/** Runs `work` while clients write on `east`. @throws Error if a client gets an error */
async function underLoad<T>(
  { east, login }: Pair,
  { clients, thinkMs }: typeof FLEET,
  work: (writers: Writers) => Promise<T>,
): Promise<T> {
  const writers = new Writers(login);
  await writers.add(gatewayOf(east), clients, thinkMs);
  const result = await work(writers).finally(() => writers.stop());
  const [error] = await writers.stop();
  if (error !== undefined) throw new Error(`A client failed: ${error}`);
  return result;
}

async function rateOf({ acknowledged }: Writers, during: Promise<unknown>): Promise<number> {
  const [before, beganAt] = [acknowledged.size, performance.now()];
  await during;
  return (1000 * (acknowledged.size - before)) / (performance.now() - beganAt);
}

const rootsOn = (site: TestStack, connections: DisposableStack): Promise<SqlSession[]> =>
  Promise.all(MEMBERS.map(async (one) => connections.use(await connectAsRoot(site.dataDir, one))));

/** Samples how long the slowest standby member needs to apply what the primary has, ms. */
async function sampleLag({ east, west }: Pair, seconds: number): Promise<readonly number[]> {
  using connections = new DisposableStack();
  const primary = connections.use(await connectAsRoot(east.dataDir, await east.primary()));
  const standbys = await rootsOn(west, connections);
  const lags: number[] = [];
  for (const endsAt = performance.now() + seconds * 1000; performance.now() < endsAt;) {
    const beganAt = performance.now();
    await replicated(primary, standbys);
    lags.push(performance.now() - beganAt);
    await sleep(SAMPLE_MS);
  }
  return lags;
}

async function measureLag(pair: Pair, { seconds, say }: BenchContext): Promise<readonly Row[]> {
  say('writing at the peak rate, and at half of it');
  const peak = await underLoad(pair, { clients: CLIENTS, thinkMs: 0 }, (writers) =>
    rateOf(writers, sleep(seconds * 1000)),
  );
  await sampleLag(pair, 1);
  // A write takes less time at this rate than at the peak, so the rate is at least half.
  const half = { clients: CLIENTS, thinkMs: (1000 * CLIENTS) / peak };
  return await underLoad(pair, half, async (writers) => {
    const lags = sampleLag(pair, seconds);
    return [
      rowOf('peak write rate', 'transactions/s', [peak]),
      rowOf('reduced write rate', 'transactions/s', [await rateOf(writers, lags)]),
      rowOf('lag at that rate', 'ms', await lags),
    ];
  });
}

/** Kills `east` under load. @returns the time from `site promote` to a write through the gateway, s */
async function promote({ east, west, login }: Pair): Promise<number> {
  const writers = new Writers(login);
  await writers.add(gatewayOf(east), CLIENTS, 100);
  await writers.more();
  await east.discard();
  await writers.stop();
  const beganAt = performance.now();
  await west.output('site', 'promote', '--accept-loss', '--yes');
  using session = await west.logIn({ ...login, ...gatewayOf(west) });
  await session.query('INSERT INTO item VALUES (0)');
  return (performance.now() - beganAt) / 1000;
}

async function measureWith(gigabytes: number, context: BenchContext): Promise<readonly Row[]> {
  await using resources = new AsyncDisposableStack();
  const pair = await startEast((stack) => resources.defer(stack.discard));
  {
    using connections = new DisposableStack();
    const primary = connections.use(
      await connectAsRoot(pair.east.dataDir, await pair.east.primary()),
    );
    await insertBulk(primary, gigabytes * 1e9, context, await rootsOn(pair.east, connections));
  }
  context.say('creating the standby');
  resources.use(await startDistantWest(pair));
  const rows: Row[] = [];
  if (gigabytes === SMALL_GIGABYTES) {
    rows.push(...(await measureLag(pair, context)));
    context.say('switching');
    const pauses = await underLoad(pair, FLEET, (all) => switchSites(pair, all, 2 * context.pairs));
    rows.push(rowOf(`longest write during a switch, ${FLEET.clients} clients`, 'ms', pauses));
  }
  return [...rows, rowOf(`forced promotion with ${gigabytes} GB`, 's', [await promote(pair)])];
}

export const sites: Case = {
  name: 'sites',
  says: 'a standby site 30 ms away: its lag, planned switches, and a forced promotion with 50 MB and with 1 GB (--gigabytes)',
  suite: 'standby',
  notInProduction: 'it has a slow network of its own',
  async run(context) {
    requireSpace(2 * context.gigabytes);
    return [
      ...(await measureWith(SMALL_GIGABYTES, context)),
      ...(await measureWith(context.gigabytes, context)),
    ];
  },
};
