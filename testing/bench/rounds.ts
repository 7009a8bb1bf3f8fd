import { median } from '../../common/values/median.ts';
import type { LoadResult } from './load/result.ts';
import { rowOf, type Row } from './results.ts';
import type { TestBed } from './servers/test-bed.ts';

/** The test bed and the options that every benchmark case receives. */
export interface BenchContext {
  readonly testBed: TestBed;
  /** The number of measured runs for each side of a comparison, excluding the warm-up. */
  readonly pairs: number;
  /** The duration of each run. */
  readonly seconds: number;
  /** The database size, for cases such as `large-database`. */
  readonly gigabytes: number;
  readonly signal: AbortSignal;
  /** Prints a progress message. */
  readonly say: (text: string) => void;
}

/** A benchmark case: one measurement, usually compared with a baseline. */
export interface Case {
  readonly name: string;
  /**
   * The suite (a named group of benchmark cases) to which this case belongs. Selecting the suite's
   * name runs all its cases. Before a suite runs, the servers of cases outside the suite are
   * stopped.
   */
  readonly suite?: string;
  /**
   * Set only if this benchmark case cannot run with `--production`, and gives the reason. A case
   * that leaves this field unset must start its stacks with `startStack`.
   */
  readonly notInProduction?: string;
  /** Whether every server's syncs are delayed during this case. */
  readonly hasSlowDisk?: boolean;
  /** Whether the case delays page reads. It gets a test bed of its own. */
  readonly hasSlowReads?: boolean;
  /** A one-line description of the measurement and its baseline. */
  readonly says: string;
  readonly run: (context: BenchContext) => Promise<readonly Row[]>;
}

/** One side of a benchmark comparison. The subjects of a case are measured in turns. */
interface Subject {
  readonly what: string;
  readonly run: (seconds: number, signal: AbortSignal) => Promise<LoadResult>;
}

/**
 * Returns the duration of the unmeasured warm-up run. V8 needs about 8 seconds to optimize the
 * service: after 2 seconds, uncached reads reach only 77% of their final throughput. Very short
 * runs are meant as a quick check, so they get a shorter warm-up.
 */
const warmUpFor = (seconds: number): number => Math.min(8, 2 * seconds);

/** The results of each subject, one for each round. */
type Results<C> = { readonly [K in keyof C]: readonly LoadResult[] };

/**
 * Runs `pairs` benchmark rounds. Each round calls `measure` once for each of `subjects`.
 * Even-numbered rounds go through `subjects` in reverse order.
 * @returns for each subject, one result per round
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

/** Warms up the subjects, then measures them with {@link inRounds}. */
export async function alternate<const C extends readonly Subject[]>(
  subjects: C,
  { pairs, seconds, signal, say }: Omit<BenchContext, 'testBed' | 'gigabytes'>,
): Promise<Results<C>> {
  for (const { what, run } of subjects) {
    say(`${what}: warming up`);
    await run(warmUpFor(seconds), signal);
  }
  const results = await inRounds(subjects, { pairs, say }, ({ run }) => run(seconds, signal));
  return results as unknown as Results<C>;
}

/** Summarizes the runs of one subject as a result row. */
export function loadRow(what: string, results: readonly LoadResult[]): Row {
  const rates = results.map(({ perSecond }) => perSecond);
  return {
    ...rowOf(what, 'requests/s', rates),
    p99Ms: median(results.map(({ p99Ms }) => p99Ms)),
    failed: results.reduce((sum, { failed }) => sum + failed, 0),
  };
}
