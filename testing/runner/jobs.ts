import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../common/paths.ts';
import { needsIdleMachine, rankOf, serverTestOptions, startsServers, suiteOf } from '../tiers.ts';
import { readDurations } from './durations.ts';

/** One process: the static checks, a test file, or a batch of unit test files. */
export interface Job {
  readonly name: string;
  readonly argv: readonly string[];
  /** What it needs to meet its timeouts. A job that only computes needs nothing. */
  readonly needs: 'nothing' | 'core' | 'machine';
}

export const CHECK: Job = {
  name: 'check',
  argv: ['npm', 'run', '--silent', 'check'],
  needs: 'nothing',
};

const TEST = [process.execPath, '--require=./common/preload.cjs', '--test', '--test-reporter=spec'];
const UNIT_TEST = [...TEST, '--test-timeout=120000'];

/** Hooks, and the state of a process or its clock, which would reach the other files of a batch. */
const SHARES_STATE =
  /\b(?:before|after)(?:Each)?\(|\b(?:mock|process|globalThis|snapshot|\w+Snapshot)\b|node:(?:child_process|net|https?|timers|worker_threads)|\/harness\/|^await |\.only\(|\bonly:/m;

const isPure = (file: string): boolean =>
  suiteOf(file) === 'unit' && !SHARES_STATE.test(readFileSync(join(ROOT, file), 'utf8'));

export function jobOf(file: string): Job {
  const needs = needsIdleMachine(file) ? 'machine' : 'core';
  if (!startsServers(file)) return { name: file, argv: [...UNIT_TEST, file], needs };
  const argv = [...TEST, ...serverTestOptions(file.endsWith('.cluster.test.ts')), file];
  if (suiteOf(file) === 'release')
    return { name: file, argv: ['env', 'HOLDFAST_TIER=full', ...argv], needs: 'machine' };
  return { name: file, argv, needs };
}

/** Most unit test files take less time than Node needs to load them, so they share processes. */
export function batchedJobsOf(files: readonly string[]): readonly Job[] {
  const batches = Map.groupBy(files, (file) =>
    isPure(file) ? `${file.split('/')[0]}/ (pure unit tests)` : file,
  );
  return [...batches].map(([name, batch]) =>
    name === batch[0]
      ? jobOf(name)
      : { name, argv: [...UNIT_TEST, '--test-isolation=none', ...batch], needs: 'nothing' },
  );
}

/** Sorts test files for a whole run: by what they protect, then the longest first. */
export function byRank(files: readonly string[]): readonly string[] {
  // Unit tests come last, so that they rarely compete with servers.
  const ranked = quickestFirst(files).map((file) => ({
    file,
    isUnit: Number(!startsServers(file)),
    rank: rankOf(file),
  }));
  return ranked
    .toReversed()
    .sort((a, b) => a.isUnit - b.isUnit || a.rank - b.rank)
    .map(({ file }) => file);
}

/** Sorts test files so that a failure shows soon. */
export function quickestFirst(files: readonly string[]): readonly string[] {
  const durations = readDurations();
  const secondsOf = (file: string): number => durations.get(file)?.seconds ?? 0;
  return files.toSorted((a, b) => secondsOf(a) - secondsOf(b));
}
