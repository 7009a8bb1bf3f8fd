import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism, cpus, loadavg, totalmem } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '../../../common/paths.ts';
import { UsageError } from '../../../common/terminal/command.ts';
import type { DrillFigures } from '../../../drills/results.ts';
import type { CaseResult } from '../../bench/results.ts';

/* The recorded results, docs/reference/measurements.json. The documents are generated from it. */

export const FIGURES = join(ROOT, 'docs/reference/measurements.json');

/** When, on which commit and on which hardware something was measured. */
export interface Circumstances {
  /** The date in ISO format, such as `2026-12-17`. */
  readonly date: string;
  readonly commit: string;
  readonly machine: string;
  /** The one-minute load average. */
  readonly load: number;
}

export type MeasuredDrill = DrillFigures & Circumstances & { readonly target: string };

export interface MeasuredCase extends CaseResult, Circumstances {
  /** The benchmark's command-line options, such as `--pairs 5 --seconds 3`. */
  readonly options: string;
}

/** Startup time and resource usage of an idle stack. */
export interface StackFigures extends Circumstances {
  readonly startSeconds: number;
  /** Proportional set size of all processes. */
  readonly mebibytes: number;
  /** The idle CPU usage of all processes, as a fraction of one core. */
  readonly cpu: number;
}

/** One run of the drill `gateway-fleet`. */
export interface FleetFigures extends Pick<Circumstances, 'commit' | 'machine'> {
  readonly writeGapMs: number;
  /** The number of transactions that were aborted with error 1213. */
  readonly aborts: number;
}

export interface AllFigures {
  readonly stack: StackFigures | null;
  /** The latest result for each drill and platform. */
  readonly drills: readonly MeasuredDrill[];
  /** The latest result of each benchmark. */
  readonly rates?: readonly MeasuredCase[];
  readonly fleet?: { readonly local?: FleetFigures; readonly kubernetes?: FleetFigures };
}

export const readFigures = (): AllFigures =>
  JSON.parse(readFileSync(FIGURES, 'utf8')) as AllFigures;

/** Replaces earlier results of the same drills. */
export function merged(all: AllFigures, measured: readonly MeasuredDrill[]): AllFigures {
  const drills = [...all.drills, ...measured].map(
    (one) => [`${one.target} ${one.drill}`, one] as const,
  );
  return { ...all, drills: [...new Map(drills).values()] };
}

export const hardware = (): string =>
  `${availableParallelism()} cores (${cpus()[0]?.model.trim() ?? 'unknown'}), ` +
  `${Math.round(totalmem() / 2 ** 30)} GiB`;

const git = (...args: string[]): string =>
  execFileSync('git', args, { cwd: ROOT, encoding: 'utf8' }).trim();

/**
 * Returns the current date, commit and hardware, to record with a measurement.
 * @throws UsageError outside a git checkout, where results cannot be recorded
 */
export function circumstancesNow(): Circumstances {
  if (!existsSync(join(ROOT, '.git'))) {
    throw new UsageError(
      'Recording results in the documentation requires a git checkout of holdfast. ' +
        'Use npx holdfast drill --json, or npm run bench without --keep.',
    );
  }
  // Ignore changes to the documentation, which earlier measurements may have rewritten.
  const changes = git('diff', '--name-only', 'HEAD', '--', ':!docs', ':!*.md');
  return {
    date: new Date().toISOString().slice(0, 10),
    commit: git('rev-parse', '--short', 'HEAD') + (changes === '' ? '' : '-dirty'),
    machine: hardware(),
    load: Math.round(loadavg()[0] ?? 0),
  };
}
