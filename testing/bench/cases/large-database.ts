import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { DRILL_LOAD, type LoadOptions, startLoad } from '../../../drills/api/load/load.ts';
import { newMarker } from '../../../drills/run.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import type { OwnStack } from '../../../drills/stack/temporary-stack.ts';
import { fill, requireSpace } from '../large/fill.ts';
import { type Observed, Observer } from '../large/observer.ts';
import {
  TIMEOUT_MS,
  backupIdle,
  binlogsUploaded,
  holdfast,
  purgeBinlogs,
  reseed,
} from '../large/operations.ts';
import { peakRss } from '../large/usage.ts';
import { type RatioGoal, type Row, type Unit, figure, rowOf } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';
import { startStack } from '../servers/own-stack.ts';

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

/** A phase with load but no operation. It gives the baseline for the binary log upload interval. */
const LOAD_ONLY = 'load only';
const LOAD_ONLY_MS = 20_000;

/** The results for one database size. */
interface Figures {
  readonly operations: ReadonlyMap<string, Observed>;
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
  const observer = new Observer(stack);
  const operations = new Map<string, Observed>();
  const observe = async (what: string, operation: () => Promise<unknown>): Promise<void> => {
    const observed = await observer.during(operation);
    operations.set(what, observed);
    say(`${what}: ${progressText(observed)}`);
  };
  const { dataDir } = own;
  const restored = `${dataDir}-restored`;
  try {
    await observe(LOAD_ONLY, () => sleep(LOAD_ONLY_MS, undefined, { signal }));
    await observe('re-seed', () => reseed(stack, signal));
    await observe('verified backup', () => holdfast(own, ['backup', '--data', dataDir], signal));
    await observe('prune and check', () => backupIdle(stack, signal));
    const restore = ['restore', '--data', restored, '--of', dataDir];
    await observe('restore', () => holdfast(own, restore, signal));
    const { all } = await load.stop();
    const failures = all.flatMap(({ failure }) => failure ?? []);
    if (failures.length > 0) say(`the first failed request: ${failures[0]}`);
    return { operations, megabytes: observer.peaks, requests: all.length, failed: failures.length };
  } finally {
    await load.stop();
    await rm(restored, { recursive: true, force: true });
  }
}

const progressText = ({ seconds, cpuSeconds, gapSeconds, loadAverage }: Observed): string =>
  `${figure(seconds)} s, ${figure(cpuSeconds)} s of CPU time, longest upload interval ` +
  `${figure(gapSeconds)} s, load average ${figure(loadAverage)}`;

function rowsFor(large: Figures, small: Figures, gigabytes: number): readonly Row[] {
  const size = sizeText(gigabytes);
  const smaller = sizeText(gigabytes / SCALE);
  const row = (what: string, unit: Unit, of: (one: Figures) => unknown, target?: RatioGoal): Row =>
    rowOf(what, unit, [Number(of(large))], {
      what: smaller,
      values: [Number(of(small))],
      ...(target && { target }),
    });
  const total = (of: (one: Figures) => number): number[] => [of(large) + of(small)];
  const rowsOfOperation = (what: string): readonly Row[] => {
    const of = (key: keyof Observed) => (one: Figures) => one.operations.get(what)?.[key];
    const times = [
      row(`${what}, ${size}`, 's', of('seconds'), ['≤', SCALE]),
      row(`${what}, CPU time`, 's', of('cpuSeconds'), ['≤', SCALE]),
    ];
    return [
      ...(what === LOAD_ONLY ? [] : times),
      row(`${what}, longest upload interval`, 's', of('gapSeconds')),
      row(`${what}, load average`, 'count', of('loadAverage')),
    ];
  };
  return [
    ...[...large.operations.keys()].flatMap(rowsOfOperation),
    ...[...large.megabytes.keys()].map((name) =>
      row(`peak RSS of ${name}`, 'MB', ({ megabytes }) => megabytes.get(name), ['≤', FLAT]),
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
