import { addAbortListener } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../common/async/wait.ts';
import { OwnStack } from '../../drills/stack/own.ts';
import type { Stack } from '../../drills/stack/stack.ts';
import { primaryOf } from '../../drills/stack/table.ts';
import { startCli, stdoutOf } from '../../harness/cli.ts';
import type { SqlSession } from '../../harness/sql.ts';
import { type PlainServer, startPlainServer } from '../../harness/stock-server.ts';
import { insertBulk, replicated, requireSpace } from '../large/fill.ts';
import { peakRss } from '../large/usage.ts';
import { type Row, rowOf } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import {
  APPLICATION,
  connectApplication,
  createApplication,
  type Login,
} from '../servers/application.ts';

const PASSWORD = 'migration';
/** These options speed up loading data into the source, which is not measured. */
const SOURCE_OPTIONS = ['--innodb-doublewrite=OFF', '--innodb-redo-log-capacity=1G'];

interface Setup extends BenchContext {
  readonly stack: Stack;
  readonly source: PlainServer;
}

export const migration: Case = {
  name: 'migration',
  notInProduction: 'its source is a server outside the stack',
  says: 'holdfast migrate: the write pause of a cutover, and the copy of --gigabytes and of a tenth of that',
  run: async (context) => {
    const { gigabytes, signal } = context;
    // Allow extra space, because binary logs and relay logs are not purged during the benchmark.
    requireSpace(1.25 * gigabytes);
    await using own = await OwnStack.create({ settings: { HOLDFAST_DATABASE_ONLY: 'true' } });
    await using source = await startPlainServer({ options: SOURCE_OPTIONS });
    await source.sql(`CREATE USER mover IDENTIFIED BY '${PASSWORD}';
      GRANT ALL ON *.* TO mover WITH GRANT OPTION`);
    const setup = { ...context, source, stack: await own.start(signal) };

    const pause = await writePauses(setup);
    const small = await copyOf(setup, gigabytes / 10);
    await migrate(setup, 'cancel', '--yes');
    const large = await copyOf(setup, gigabytes);
    const what = `${gigabytes / 10} GB`;
    return [
      pause,
      rowOf(`copy, ${gigabytes} GB`, 's', [large.seconds], {
        what,
        values: [small.seconds],
        target: ['≤', 12],
      }),
      rowOf("the follower's peak RSS", 'MB', [large.rss], {
        what,
        values: [small.rss],
        target: ['≤', 1.25],
      }),
      rowOf('replica catch-up afterward', 's', [large.catchUp], { what, values: [small.catchUp] }),
    ];
  },
};

async function migrate({ stack, signal }: Setup, ...args: readonly string[]): Promise<void> {
  signal.throwIfAborted();
  const env = { HOLDFAST_SOURCE_PASSWORD: PASSWORD };
  const command = startCli(['--data', stack.dataDir, 'migrate', ...args], env);
  using _ = addAbortListener(signal, () => command.child.kill());
  await stdoutOf(command);
}

const urlOf = ({ source }: Setup, database: string): string =>
  `mysql://mover@127.0.0.1:${source.port}/${database}`;

/** Tries a write every 10 ms, and records when each is acknowledged. */
function startClient(login: Login): AsyncDisposable & { readonly times: readonly number[] } {
  const times: number[] = [];
  const stop = new AbortController();
  async function run(): Promise<void> {
    let session: SqlSession | undefined;
    while (!stop.signal.aborted) {
      try {
        session ??= await connectApplication(login);
        await session.query('INSERT INTO writes () VALUES ()');
        times.push(performance.now());
      } catch {
        session?.destroy();
        session = undefined;
      }
      await sleep(10);
    }
    session?.destroy();
  }
  const running = run();
  return {
    times,
    [Symbol.asyncDispose]: () => {
      stop.abort();
      return running;
    },
  };
}

/**
 * Measures each cutover's write pause: the time from the last write acknowledged by the source to
 * the first write acknowledged through the gateway.
 */
async function writePauses(setup: Setup): Promise<Row> {
  const { source, stack, pairs, signal, say } = setup;
  const { gateway } = await stack.status();
  if (gateway === undefined) throw new Error('This case needs the gateway: set gateway.replicas.');
  using root = await source.connect();
  const password = await createApplication(root);
  await root.query(`CREATE TABLE ${APPLICATION}.writes (id SERIAL PRIMARY KEY)`);
  await root.end();
  await migrate(setup, 'start', urlOf(setup, APPLICATION), '--way-back');
  const pauses: number[] = [];
  for (let round = 1; round <= pairs; round += 1) {
    say(`cutover ${round} of ${pairs}`);
    if (round > 1) await migrate(setup, 'back', '--yes');
    await using before = startClient({ port: source.port, password });
    await using after = startClient({ port: gateway.port, password });
    const wait = { what: 'A write', timeoutMs: 30_000, signal };
    await until(wait, () => before.times[0] ?? null);
    await migrate(setup, 'cutover', '--yes');
    pauses.push((await until(wait, () => after.times[0] ?? null)) - Math.max(...before.times));
  }
  await migrate(setup, 'finish', '--yes');
  const limit = { what: 'limit', values: pauses.map(() => 1000), target: ['≤', 1] } as const;
  return rowOf('write pause of a cutover', 'ms', pauses, limit);
}

/**
 * Measures how long `holdfast migrate start` takes to copy `gigabytes` of data. Each migration
 * starts a new copying process (the follower), so the follower's peak RSS reflects only this copy.
 */
async function copyOf(
  setup: Setup,
  gigabytes: number,
): Promise<Record<'seconds' | 'rss' | 'catchUp', number>> {
  const { source, stack, signal, say } = setup;
  using root = await source.connect();
  await root.query('SET sql_log_bin = OFF; DROP DATABASE IF EXISTS bulk');
  await insertBulk(root, gigabytes * 1e9, setup);
  using sessions = new DisposableStack();
  const connect = async (name: string): Promise<SqlSession> => sessions.use(await stack.root(name));
  const members = await Promise.all(stack.memberNames.map(connect));
  const primary = await connect(await primaryOf(stack, signal));

  say(`copying ${gigabytes} GB`);
  const startMs = performance.now();
  await migrate(setup, 'start', urlOf(setup, 'bulk'));
  const endMs = performance.now();
  await replicated(primary, members);
  const catchUp = (performance.now() - endMs) / 1000;
  const rss = peakRss((await stack.process('follower'))?.pid ?? 0);
  if (rss === undefined) throw new Error('The follower is not running after the copy.');
  return { seconds: (endMs - startMs) / 1000, rss, catchUp };
}
