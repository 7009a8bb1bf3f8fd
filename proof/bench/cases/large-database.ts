import { rm } from 'node:fs/promises';
import { loadavg, tmpdir } from 'node:os';
import { freeBytes } from '../../../common/folders.ts';
import { median } from '../../../common/median.ts';
import { Problem } from '../../../common/problem.ts';
import { newMarker } from '../../drills/run.ts';
import { OwnStack } from '../../drills/stack/own.ts';
import type { Stack } from '../../drills/stack/stack.ts';
import { DRILL_LOAD, type LoadOptions, startLoad } from '../../load/load.ts';
import { fill } from '../large/fill.ts';
import { type UploadGap, backupStatus, longestUploadGap, peakRss } from '../large/observer.ts';
import { backupIdle, eventually, holdfast, purgeBinlogs, reseed } from '../large/operations.ts';
import { type RatioGoal, type Row, type Unit, rowOf } from '../results.ts';
import type { BenchContext, Case } from '../rounds.ts';

/** The baseline has so many times less data. */
const SCALE = 10;
/** Disk space for each byte of data: three members, one copy, binlogs and the repository. */
const SPACE = { perByte: 6, bytes: 4e9 };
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

/** What came of one size. */
interface Figures {
  /** By operation. */
  readonly seconds: ReadonlyMap<string, number>;
  /** Peak RSS by process. */
  readonly megabytes: ReadonlyMap<string, number>;
  readonly gap: UploadGap;
  readonly failovers: number;
  readonly requests: number;
  readonly failed: number;
  readonly loadAverage: number;
}

export const largeDatabase: Case = {
  name: 'large-database',
  says: 're-seed, backup and restore under load: 1 GB (--gigabytes) against a tenth of it (Linux)',
  run: async (context) => {
    const { gigabytes } = context;
    const needed = gigabytes * 1e9 * SPACE.perByte + SPACE.bytes;
    if (freeBytes(tmpdir()) < needed) {
      throw new Problem(
        `The benchmark needs ${Math.ceil(needed / 1e9)} GB in ${tmpdir()}. Free disk space, set ` +
          'TMPDIR, or lower --gigabytes.',
        { code: 'DISK_FULL' },
      );
    }
    const small = await withStack(context, gigabytes / SCALE);
    return rowsFor(await withStack(context, gigabytes), small, gigabytes);
  },
};

const sizeText = (gigabytes: number): string => `${Number(gigabytes.toPrecision(3))} GB`;

async function withStack(context: BenchContext, gigabytes: number): Promise<Figures> {
  const { testBed, signal } = context;
  const say = (text: string): void => context.say(`${sizeText(gigabytes)}: ${text}`);
  const repository = testBed.directory(`repository-${gigabytes}`);
  const own = await OwnStack.create({ repository });
  try {
    say('starting a stack');
    const stack = await own.start(signal);
    // The first full backup starts by itself.
    await backupIdle(stack, signal);
    const before = await stack.status();
    await fill(stack, gigabytes * 1e9, { signal, say });
    const filledAt = new Date().toISOString();
    await eventually('The upload of the binary logs', signal, async () => {
      return ((await backupStatus(stack)).restorableUntil ?? '') > filledAt;
    });
    await purgeBinlogs(stack);
    await stack.waitForHealth(LOAD.timeoutMs * 3, signal);
    const figures = await underLoad({ ...context, say }, own, stack);
    const { pid, processes, operator } = await stack.status();
    const megabytes = new Map([['supervisor', peakRss(pid) ?? NaN], ...figures.megabytes]);
    for (const { name, kind, pid: now } of processes.filter((p) => NODE_PROCESSES.has(p.kind))) {
      // A restart would hide the peak.
      const isSame = before.processes.some((one) => one.name === name && one.pid === now);
      if (!isSame) throw new Error(`The ${kind} process ${name} was restarted.`);
      megabytes.set(name, peakRss(now ?? 0) ?? NaN);
    }
    const failovers = (operator?.epoch ?? NaN) - (before.operator?.epoch ?? NaN);
    return { ...figures, megabytes, failovers };
  } finally {
    await own.end();
    own.remove();
    await rm(repository, { recursive: true, force: true });
  }
}

async function underLoad(
  { signal, say }: BenchContext,
  own: OwnStack,
  stack: Stack,
): Promise<Omit<Figures, 'failovers'>> {
  const now = (): number => performance.now();
  const notes = () => (): void => undefined;
  const load = startLoad({ urls: stack.urls, marker: newMarker(), now, notes }, LOAD);
  const [seconds, loads, over] = [new Map<string, number>(), [] as number[], new AbortController()];
  let phase = '';
  const gap = longestUploadGap(stack, () => phase, over.signal);
  const sampling = setInterval(() => loads.push(loadavg()[0] ?? 0), 1000);
  const timed = async <T>(what: string, work: () => Promise<T>): Promise<T> => {
    const startMs = now();
    phase = what;
    const result = await work();
    seconds.set(what, (now() - startMs) / 1000);
    say(`${what} took ${seconds.get(what)?.toFixed(0)} s`);
    return result;
  };
  const restored = `${own.dataDir}-restored`;
  try {
    await timed('re-seed', () => reseed(stack, signal));
    await timed('verified backup', () => holdfast(own, ['backup', '--data', own.dataDir], signal));
    await timed('prune and check', () => backupIdle(stack, signal));
    const restore = ['restore', '--data', restored, '--of', own.dataDir];
    const peak = await timed('restore', () => holdfast(own, restore, signal));
    over.abort();
    const { all } = await load.stop();
    const failures = all.flatMap(({ failure }) => failure ?? []);
    if (failures.length > 0) say(`the first failed request: ${failures[0]}`);
    return {
      seconds,
      megabytes: new Map([['restore command', peak]]),
      gap: await gap,
      requests: all.length,
      failed: failures.length,
      loadAverage: median(loads),
    };
  } finally {
    over.abort();
    clearInterval(sampling);
    await load.stop();
    await rm(restored, { recursive: true, force: true });
  }
}

function rowsFor(large: Figures, small: Figures, gigabytes: number): readonly Row[] {
  const [size, smaller] = [sizeText(gigabytes), sizeText(gigabytes / SCALE)];
  const row = (what: string, unit: Unit, of: (one: Figures) => unknown, target?: RatioGoal): Row =>
    rowOf(what, unit, [Number(of(large))], {
      what: smaller,
      values: [Number(of(small))],
      ...(target && { target }),
    });
  const total = (of: (one: Figures) => number): number => of(large) + of(small);
  return [
    ...[...large.seconds.keys()].map((what) =>
      row(`${what}, ${size}`, 's', ({ seconds }) => seconds.get(what), ['≤', SCALE]),
    ),
    ...[...large.megabytes.keys()].map((name) =>
      row(`peak RSS of ${name}`, 'MB', ({ megabytes }) => megabytes.get(name), ['≤', 1.25]),
    ),
    row(`longest upload gap (${large.gap.during})`, 's', ({ gap }) => gap.seconds),
    row('median load average', 'count', ({ loadAverage }) => loadAverage),
    rowOf('failovers, both sizes', 'count', [total(({ failovers }) => failovers)]),
    rowOf(`failed requests of ${total(({ requests }) => requests)}, both sizes`, 'count', [
      total(({ failed }) => failed),
    ]),
  ];
}
