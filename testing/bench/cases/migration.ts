import type { SqlSession } from '../../../drills/harness/sql.ts';
import { primaryOf } from '../../../drills/stack/members.ts';
import { insertBulk, replicated, requireSpace } from '../large/fill.ts';
import { peakRss } from '../large/usage.ts';
import { rowOf } from '../results.ts';
import type { Case } from '../rounds.ts';
import { migrate, type Setup, startSides, urlOf } from '../servers/migration.ts';

export const migration: Case = {
  name: 'migration',
  notInProduction: 'its source is a server outside the stack',
  says: 'holdfast migrate: the copy of --gigabytes and of a tenth of that',
  run: async (context) => {
    const { gigabytes } = context;
    // Allow extra space, because binary logs and relay logs are not purged during the benchmark.
    requireSpace(1.25 * gigabytes);
    await using servers = new AsyncDisposableStack();
    const setup = await startSides(context, servers);

    const small = await copyOf(setup, gigabytes / 10);
    await migrate(setup, 'cancel', '--yes');
    const large = await copyOf(setup, gigabytes);
    const what = `${gigabytes / 10} GB`;
    return [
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
