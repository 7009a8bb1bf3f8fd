import { rm } from 'node:fs/promises';
import { DRILL_LOAD, type LoadOptions, startLoad } from '../../../drills/api/load/load.ts';
import { newMarker } from '../../../drills/run.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import type { OwnStack } from '../../../drills/stack/temporary-stack.ts';
import { fill, requireSpace } from '../large/fill.ts';
import {
  TIMEOUT_MS,
  backupIdle,
  binlogsUploaded,
  purgeBinlogs,
  reseed,
} from '../large/operations.ts';
import { noteTransientPeaks, peakRss } from '../large/usage.ts';
import { type Row, type Unit, figure, rowOf } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { runHoldfast } from '../servers/cli.ts';
import { startStack } from '../servers/stack.ts';

/** The ratio of the large database's size to the baseline's. */
const SCALE = 10;
/** The maximum ratio of peak RSS with the large database to peak RSS with the baseline. */
const FLAT = 1.25;
/** At most 20 writes and 10 reads a second. */
const LOAD: LoadOptions = {
  ...DRILL_LOAD,
  writers: 4,
  readers: 2,
  contenders: 0,
  writePauseMs: 200,
  readPauseMs: 200,
};
const NODE_PROCESSES = new Set(['operator', 'backup', 'web', 'gateway']);

/** How often the memory of short-lived processes is read. */
const POLL_MS = 500;

/** The results for one database size. */
interface Figures {
  /** The duration of each operation. */
  readonly seconds: ReadonlyMap<string, number>;
  /** Peak RSS by process. */
  readonly megabytes: ReadonlyMap<string, number>;
  readonly failovers: number;
  /** The number of Node.js processes that restarted. A restart resets the peak RSS. */
  readonly restarts: number;
  readonly requests: number;
  readonly failed: number;
}

export const largeDatabase: Case = {
  name: 'large-database',
  says: 're-seed, backup and restore under load: 1 GB (--gigabytes) against a tenth of it (Linux)',
  run: async (context) => {
    const { gigabytes } = context;
    requireSpace(gigabytes);
    const small = await withStack(context, gigabytes / SCALE);
    return rowsFor(await withStack(context, gigabytes), small, gigabytes);
  },
};

const sizeText = (gigabytes: number): string => `${Number(gigabytes.toPrecision(3))} GB`;

async function withStack(context: BenchContext, gigabytes: number): Promise<Figures> {
  const { testBed, signal } = context;
  const say = (text: string): void => context.say(`${sizeText(gigabytes)}: ${text}`);
  const repository = testBed.directory(`repository-${gigabytes}`);
  try {
    say('starting a stack');
    await using started = await startStack(testBed, { repository });
    const { own, stack } = started;
    // Wait for the first full backup, which starts automatically.
    await backupIdle(stack, signal);
    const before = await stack.status();
    say('inserting the data');
    await fill(stack, gigabytes * 1e9, { signal, say });
    say('waiting for the upload of the binary logs');
    await binlogsUploaded(stack, signal);
    await purgeBinlogs(stack);
    await stack.waitForHealth(TIMEOUT_MS, signal);
    const figures = await underLoad({ ...context, say }, own, stack);
    const { pid, processes, operator } = await stack.status();
    const ours = processes.filter(({ kind }) => NODE_PROCESSES.has(kind));
    const peaks = [{ name: 'supervisor', pid }, ...ours].map(
      (one) => [one.name, peakRss(one.pid ?? 0) ?? NaN] as const,
    );
    const pids = new Set(before.processes.map((one) => one.pid));
    const megabytes = new Map([...peaks, ...figures.megabytes]);
    say(`peak RSS: ${[...megabytes].map(([name, mb]) => `${name} ${figure(mb)} MB`).join(', ')}`);
    return {
      ...figures,
      megabytes,
      failovers: (operator?.epoch ?? NaN) - (before.operator?.epoch ?? NaN),
      restarts: ours.filter((one) => !pids.has(one.pid)).length,
    };
  } finally {
    await rm(repository, { recursive: true, force: true });
  }
}

async function underLoad(
  { signal, say }: BenchContext,
  own: OwnStack,
  stack: Stack,
): Promise<Omit<Figures, 'failovers' | 'restarts'>> {
  const now = (): number => performance.now();
  const notes = () => (): void => undefined;
  const load = startLoad({ urls: stack.urls, marker: newMarker(), now, notes }, LOAD);
  const megabytes = new Map<string, number>();
  using _ = setInterval(() => noteTransientPeaks(megabytes), POLL_MS);
  const seconds = new Map<string, number>();
  const time = async (what: string, operation: () => Promise<unknown>): Promise<void> => {
    say(what);
    const startedAt = now();
    await operation();
    seconds.set(what, (now() - startedAt) / 1000);
  };
  const { dataDir, env } = own;
  const restored = `${dataDir}-restored`;
  try {
    await time('re-seed', () => reseed(stack, signal));
    await time('verified backup', () => runHoldfast(['backup', '--data', dataDir], signal, env));
    await time('prune and check', () => backupIdle(stack, signal));
    const restore = ['restore', '--data', restored, '--of', dataDir];
    await time('restore', () => runHoldfast(restore, signal, env));
    const { all } = await load.stop();
    const failures = all.flatMap(({ failure }) => failure ?? []);
    if (failures.length > 0) say(`the first failed request: ${failures[0]}`);
    return { seconds, megabytes, requests: all.length, failed: failures.length };
  } finally {
    await load.stop();
    await rm(restored, { recursive: true, force: true });
  }
}

function rowsFor(large: Figures, small: Figures, gigabytes: number): readonly Row[] {
  const size = sizeText(gigabytes);
  const smaller = sizeText(gigabytes / SCALE);
  const row = (what: string, unit: Unit, of: (one: Figures) => unknown, maxRatio: number): Row =>
    rowOf(what, unit, [Number(of(large))], {
      what: smaller,
      values: [Number(of(small))],
      target: ['≤', maxRatio],
    });
  const total = (of: (one: Figures) => number): number[] => [of(large) + of(small)];
  return [
    ...[...large.seconds.keys()].map((what) =>
      row(`${what}, ${size}`, 's', ({ seconds }) => seconds.get(what), SCALE),
    ),
    ...[...large.megabytes.keys()].map((name) =>
      row(`peak RSS of ${name}`, 'MB', ({ megabytes }) => megabytes.get(name), FLAT),
    ),
    rowOf(
      'failovers, both sizes',
      'count',
      total((one) => one.failovers),
    ),
    rowOf(
      'restarts of Node.js processes, both sizes',
      'count',
      total((one) => one.restarts),
    ),
    rowOf(
      `failed requests of ${large.requests + small.requests}, both sizes`,
      'count',
      total((one) => one.failed),
    ),
  ];
}
