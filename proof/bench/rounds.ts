import { median } from '../../common/values/median.ts';
import type { LoadResult } from './load/result.ts';
import type { Traffic } from './load/traffic.ts';
import { wrk } from './load/wrk.ts';
import { rowOf, type Row, type RatioGoal } from './results.ts';
import type { TestBed } from './servers/test-bed.ts';

/** What a case works with. */
export interface BenchContext {
  readonly testBed: TestBed;
  /** Loads of each subject that count. */
  readonly pairs: number;
  /** Of each load. */
  readonly seconds: number;
  /** Of data, for the cases "backup" and "large-database". */
  readonly gigabytes: number;
  readonly signal: AbortSignal;
  /** Tells the user what is being done. */
  readonly say: (text: string) => void;
}

/** Something whose cost is measured, and its limit. */
export interface Case {
  readonly name: string;
  /** A name that runs several cases. No servers of other cases run beside them. */
  readonly suite?: string;
  /** Why it refuses `--production`. Any other case must get its stacks from `startStack`. */
  readonly notInProduction?: string;
  /** What is compared with what. */
  readonly says: string;
  readonly run: (context: BenchContext) => Promise<readonly Row[]>;
}

/** Something that is loaded alternately with others. */
export interface Subject {
  readonly what: string;
  readonly run: (seconds: number, signal: AbortSignal) => Promise<LoadResult>;
  /** Another subject warms up the same servers. */
  readonly isWarm?: boolean;
}

/** Enough to keep two cores busy. */
const CLIENTS = 64;

/** Sends HTTP requests to a server, as many as it answers. */
export const http = (
  { testBed, clients = CLIENTS }: Pick<BenchContext, 'testBed'> & { readonly clients?: number },
  what: string,
  url: string,
  traffic: Traffic,
): Subject => ({
  what,
  run: (seconds, signal) => wrk(testBed, { url, traffic, clients, seconds }, signal),
});

/**
 * The first load of each subject does not count. V8 needs so many seconds to compile the
 * service: after two seconds pages from MySQL came at 0.77 of their later rate. Who asks for loads
 * of a second or two wants a quick look.
 */
const warmUpFor = (seconds: number): number => Math.min(8, 2 * seconds);

/** The results of each subject, one for each round. */
type Results<C> = { readonly [K in keyof C]: readonly LoadResult[] };

/**
 * Measures each subject once in every round. Every other round has the reverse order.
 * @returns the results of each subject
 */
export async function inRounds<S extends { readonly what: string }, R>(
  subjects: readonly S[],
  { pairs, say }: Pick<BenchContext, 'pairs' | 'say'>,
  measure: (subject: S) => Promise<R>,
): Promise<readonly (readonly R[])[]> {
  const all = subjects.map((subject) => ({ subject, results: [] as R[] }));
  for (let round = 1; round <= pairs; round += 1) {
    for (const { subject, results } of round % 2 === 1 ? all : all.toReversed()) {
      say(`${subject.what}: run ${round} of ${pairs}`);
      results.push(await measure(subject));
    }
  }
  return all.map(({ results }) => results);
}

/** Warms the subjects up, and loads them {@link inRounds}. */
export async function alternate<const C extends readonly Subject[]>(
  subjects: C,
  { pairs, seconds, signal, say }: Omit<BenchContext, 'testBed' | 'gigabytes'>,
): Promise<Results<C>> {
  for (const { what, run } of subjects.filter(({ isWarm }) => isWarm !== true)) {
    say(`${what}: warming up`);
    await run(warmUpFor(seconds), signal);
  }
  const results = await inRounds(subjects, { pairs, say }, ({ run }) => run(seconds, signal));
  return results as unknown as Results<C>;
}

const rates = (results: readonly LoadResult[]): readonly number[] =>
  results.map(({ perSecond }) => perSecond);

/** One subject's figures, with another one as its limit. */
export function loadRow(
  what: string,
  results: readonly LoadResult[],
  limit?: {
    readonly what: string;
    readonly results: readonly LoadResult[];
    readonly target?: RatioGoal;
  },
): Row {
  const beside = limit === undefined ? undefined : { ...limit, values: rates(limit.results) };
  return {
    ...rowOf(what, 'requests/s', rates(results), beside),
    p99Ms: median(results.map(({ p99Ms }) => p99Ms)),
    failed: results.reduce((sum, { failed }) => sum + failed, 0),
  };
}
