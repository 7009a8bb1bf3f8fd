import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../common/async/wait.ts';
import type { SqlSession } from '../../../drills/harness/sql.ts';
import { createLargeSchema, TABLES } from '../../../drills/production/schema.ts';
import { primaryOf } from '../../../drills/stack/members.ts';
import { type Row, rowOf } from '../results.ts';
import type { Case } from '../rounds.ts';
import {
  APPLICATION,
  connectApplication,
  createApplication,
  type Login,
} from '../servers/application.ts';
import { migrate, type Setup, startSides, urlOf } from '../servers/migration.ts';

export const migrationPause: Case = {
  name: 'migration-pause',
  notInProduction: 'its source is a server outside the stack',
  says: "holdfast migrate: the write pause in both directions with 20 and 2,000 tables, and MySQL's own fence",
  run: async (context) => {
    const rows: Row[] = [];
    for (const tables of [20, TABLES]) {
      await using servers = new AsyncDisposableStack();
      const setup = await startSides(context, servers);
      const { cutover, back } = await writePauses(setup, tables);
      using source = await setup.source.connect();
      using primary = await setup.stack.root(await primaryOf(setup.stack, setup.signal));
      const size = `${tables.toLocaleString('en-US')} tables`;
      rows.push(
        pauseRow(`a cutover, ${size}`, cutover),
        rowOf(`fence on the source, ${size}`, 'ms', await fences(source, setup.pairs)),
        pauseRow(`going back, ${size}`, back),
        rowOf(`fence on the cluster, ${size}`, 'ms', await fences(primary, setup.pairs)),
      );
    }
    return rows;
  },
};

const pauseRow = (step: string, pauses: readonly number[]): Row =>
  rowOf(`write pause of ${step}`, 'ms', pauses, {
    what: 'limit',
    values: pauses.map(() => 1000),
    target: ['≤', 1],
  });

/** Times the statement that stops writes, outside a migration, in milliseconds. */
async function fences(root: SqlSession, rounds: number): Promise<readonly number[]> {
  const durations: number[] = [];
  while (durations.length < rounds) {
    await root.query(`ALTER DATABASE ${APPLICATION} READ ONLY = 0`);
    const startedAt = performance.now();
    await root.query(`ALTER DATABASE ${APPLICATION} READ ONLY = 1`);
    durations.push(performance.now() - startedAt);
  }
  return durations;
}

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
 * Measures write pauses, in milliseconds: from the last write that one side acknowledges to the
 * first that the other does.
 * @param tables how many to migrate, besides the one that the client writes to
 */
async function writePauses(
  setup: Setup,
  tables: number,
): Promise<Record<'cutover' | 'back', readonly number[]>> {
  const { source, stack, pairs, signal, say } = setup;
  const { gateway } = await stack.status();
  if (gateway === undefined) throw new Error('This case needs the gateway: set gateway.replicas.');
  using root = await source.connect();
  const password = await createApplication(root);
  await root.query(`CREATE TABLE ${APPLICATION}.writes (id SERIAL PRIMARY KEY)`);
  await createLargeSchema(root, { signal, note: say }, { database: APPLICATION, tables });
  await root.end();
  await migrate(setup, 'start', urlOf(setup, APPLICATION), '--way-back');

  async function pauseOf(step: string, from: number, to: number): Promise<number> {
    await using before = startClient({ port: from, password });
    await using after = startClient({ port: to, password });
    const wait = { what: 'A write', timeoutMs: 30_000, signal };
    await until(wait, () => before.times[0] ?? null);
    await migrate(setup, step, '--yes');
    return (await until(wait, () => after.times[0] ?? null)) - (before.times.at(-1) ?? 0);
  }
  const cutover: number[] = [];
  const back: number[] = [];
  for (let round = 1; round <= pairs; round += 1) {
    say(`cutover ${round} of ${pairs}`);
    cutover.push(await pauseOf('cutover', source.port, gateway.port));
    back.push(await pauseOf('back', gateway.port, source.port));
  }
  for (const step of ['cutover', 'finish']) await migrate(setup, step, '--yes');
  return { cutover, back };
}
