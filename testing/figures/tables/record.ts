import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism, cpus, totalmem } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../../../common/paths.ts';
import type { DrillFigures } from '../../../drills/results.ts';
import type { Row } from '../../bench/results.ts';

/* The recorded results, docs/reference/measurements.json. The documents are generated from it. */

export const FIGURES = join(ROOT, 'docs/reference/measurements.json');

/** The commit and the hardware on which something was measured. */
export interface Origin {
  readonly commit: string;
  readonly machine: string;
}

export type MeasuredDrill = DrillFigures & Origin;

/** The parts of a benchmark's result row that a table can show. */
export type Figure = Pick<Row, 'what' | 'value' | 'unit' | 'beside' | 'cpuUs' | 'proxyCpuUs'> &
  Partial<Pick<Row, 'range'>>;

export interface MeasuredCase extends Origin {
  readonly name: string;
  /** The benchmark's command-line options, such as `--pairs 5 --seconds 3`. */
  readonly options: string;
  readonly rows: readonly Figure[];
}

/** Startup time and resource usage of an idle stack. */
export interface StackFigures extends Origin {
  readonly startSeconds: number;
  /** Proportional set size of all processes. */
  readonly mebibytes: number;
  /** The idle CPU usage of all processes, as a fraction of one core. */
  readonly cpu: number;
}

/** One run of the drill `gateway-fleet`. */
export interface FleetFigures extends Origin {
  readonly writeGapMs: number;
  /** The number of transactions that were aborted with error 1213. */
  readonly aborts: number;
}

export interface AllFigures {
  readonly stack: StackFigures;
  /** The latest result of each drill. */
  readonly drills: readonly MeasuredDrill[];
  /** The latest result of each benchmark. */
  readonly rates: readonly MeasuredCase[];
  readonly fleet: Readonly<Record<'local' | 'kubernetes', FleetFigures>>;
}

export const readFigures = (): AllFigures =>
  JSON.parse(readFileSync(FIGURES, 'utf8')) as AllFigures;

/**
 * Drops what a table would repeat: a result's rows for further baselines, the range of a single run,
 * and each baseline that is a target or has a row of its own.
 */
export const figuresIn = (rows: readonly Row[]): readonly Figure[] =>
  rows
    .filter((row) => row === rows.find(({ what }) => what === row.what))
    .map(({ range, beside, ...row }) => {
      const isMeasurement =
        beside?.what !== 'limit' && !rows.some(({ what }) => what === beside?.what);
      return {
        ...row,
        ...(range[0] !== range[1] && { range }),
        ...(beside && isMeasurement && { beside }),
      };
    });

/** Replaces earlier results of the same drills. */
export function merged(all: AllFigures, measured: readonly MeasuredDrill[]): AllFigures {
  const drills = [...all.drills, ...measured].map((one) => [one.drill, one] as const);
  return { ...all, drills: [...new Map(drills).values()] };
}

export const hardware = (): string =>
  `${availableParallelism()} cores (${cpus()[0]?.model.trim() ?? 'unknown'}), ` +
  `${Math.round(totalmem() / 2 ** 30)} GiB`;

const git = (...args: string[]): string =>
  execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim();

/** The current commit and hardware, to record with a measurement. */
export function originNow(): Origin {
  // Ignore changes to the documentation, which earlier measurements may have rewritten.
  const changes = git('diff', '--name-only', 'HEAD', '--', ':!docs', ':!*.md');
  return {
    commit: git('rev-parse', '--short', 'HEAD') + (changes === '' ? '' : '-dirty'),
    machine: hardware(),
  };
}
