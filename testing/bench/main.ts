/*
 * `npm run bench` runs benchmark cases on temporary servers, and compares the results with
 * baselines. rounds.ts alternates the runs, and results.ts formats them.
 *
 * - cases/: the benchmark definitions
 * - servers/: the test bed, and the stacks that cases share
 * - load/: the load generators (wrk, sysbench and mysql2)
 * - peers/: the systems to compare with, such as Group Replication and HAProxy
 * - capacity/, large/: resource measurements, and helpers for large databases
 */
import { EXIT, UsageError } from '../../common/terminal/command.ts';
import { reasonOf } from '../../common/terminal/reports.ts';
import { chosen, tableText, list, say, untilInterrupted } from '../../drills/command.ts';
import { checkPrerequisites, CONDITIONS } from '../../drills/production/conditions.ts';
import {
  figuresIn,
  hardware,
  originNow,
  readFigures,
  type Origin,
} from '../figures/tables/record.ts';
import { writeFigures } from '../figures/tables/writer.ts';
import { batchFailover } from './cases/batch-failover.ts';
import { capacity } from './cases/capacity.ts';
import { failoverMemory } from './cases/failover-memory.ts';
import { failoverSteps } from './cases/failover-steps.ts';
import { frameworks } from './cases/frameworks.ts';
import { gatewayMemory } from './cases/gateway-memory.ts';
import { largeDatabase } from './cases/large-database.ts';
import { migrationPause } from './cases/migration-pause.ts';
import { migration } from './cases/migration.ts';
import { operations } from './cases/operations.ts';
import { PEER_CASES } from './cases/peers.ts';
import { readers } from './cases/readers.ts';
import { recovery } from './cases/recovery.ts';
import { replay } from './cases/replay.ts';
import { sites } from './cases/sites.ts';
import { statements } from './cases/statements.ts';
import { tenants } from './cases/tenants.ts';
import { verify } from './cases/verify.ts';
import { workingSet } from './cases/working-set.ts';
import { HEADS, rowsOf, type CaseResult } from './results.ts';
import type { BenchContext, Case } from './rounds.ts';
import { SlowDisk, supportsSlowDisk } from './servers/slow-disk.ts';
import { TestBed } from './servers/test-bed.ts';

/** All cases, in the order in which they run. */
const CASES: readonly Case[] = [
  gatewayMemory,
  batchFailover,
  failoverSteps,
  failoverMemory,
  capacity,
  replay,
  workingSet,
  verify,
  largeDatabase,
  operations,
  recovery,
  readers,
  sites,
  migration,
  migrationPause,
  statements,
  frameworks,
  tenants,
  ...PEER_CASES,
];

export interface BenchOptions extends Pick<BenchContext, 'pairs' | 'seconds' | 'gigabytes'> {
  /** Whether the figures are also recorded for the documentation. */
  readonly keep: boolean;
  readonly production?: boolean;
}

/** `npm run bench`: runs the named cases, or lists all cases if none is named. */
export async function bench(options: BenchOptions, names: readonly string[]): Promise<number> {
  const { production = false } = options;
  if (production && options.keep)
    throw new UsageError(
      '--keep records only the standard conditions: omit --keep or --production.',
    );
  const suites = suitesOf(CASES);
  if (names.length === 0) {
    list([
      ...CASES,
      ...[...suites].map(([name, caseNames]) => ({ name, says: caseNames.join(', ') })),
    ]);
    return EXIT.ok;
  }
  const named = chosen(
    names.flatMap((name) => suites.get(name) ?? name),
    CASES,
    'case',
  );
  const cases = production ? forProduction(named, names) : forThisMachine(named, names);
  const origin = options.keep ? originNow() : undefined;
  const signal = untilInterrupted('The measurement was interrupted.');
  let testBed = new TestBed(signal, say, production);
  const results: CaseResult[] = [];
  try {
    for (const [
      index,
      { name, suite, hasSlowDisk = false, hasSlowReads, run },
    ] of cases.entries()) {
      const last = cases[index - 1];
      const isOtherSuite = last && (suite !== last.suite || (hasSlowReads ?? last.hasSlowReads));
      if (isOtherSuite || testBed.invalidBecause !== undefined) {
        await testBed.end();
        testBed = new TestBed(signal, say, production);
      }
      if (
        hasSlowReads ??
        cases.some((other) => other.suite === suite && other.hasSlowDisk === true)
      ) {
        testBed.slowDisk ??= await SlowDisk.create(testBed.directory('slow-disk'));
        testBed.slowDisk.set(hasSlowDisk);
      }
      const progress = (text: string): void =>
        say(`${index + 1} of ${cases.length}, ${name}: ${text}`);
      results.push(
        await run({ ...options, testBed, signal, say: progress }).then(
          (rows) => {
            const broken = testBed.invalidBecause;
            return broken === undefined ? { name, rows } : { name, rows: [], broken };
          },
          (error: unknown) => {
            signal.throwIfAborted();
            return { name, rows: [], broken: reasonOf(error) };
          },
        ),
      );
    }
  } finally {
    // Report the completed cases even after Ctrl-C.
    if (results.length > 0) report(results, options);
    await testBed.end();
    if (origin !== undefined) keep(results, origin, options);
  }
  return results.some(({ broken }) => broken !== undefined) ? EXIT.failed : EXIT.ok;
}

/**
 * Filters out the benchmark cases that do not support `--production`.
 * @throws UsageError if the user requested such a case by name, rather than through `all` or a
 * suite
 */
function forProduction(cases: readonly Case[], names: readonly string[]): readonly Case[] {
  for (const { name, notInProduction } of cases) {
    if (notInProduction === undefined) continue;
    const refusal = `${name} does not support --production, because ${notInProduction}.`;
    if (names.includes(name)) throw new UsageError(`${refusal} Omit the case or the flag.`);
    say(`Skipped: ${refusal}`);
  }
  const supported = cases.filter(({ notInProduction }) => notInProduction === undefined);
  if (supported.length === 0) throw new UsageError('No case is left to run. Omit --production.');
  checkPrerequisites();
  return supported;
}

/**
 * Filters out the cases with a slow disk, if this machine cannot delay syncs.
 * @throws UsageError if the user requested such a case by name
 */
function forThisMachine(cases: readonly Case[], names: readonly string[]): readonly Case[] {
  const slow = cases.filter(({ hasSlowDisk, hasSlowReads }) => hasSlowDisk ?? hasSlowReads);
  if (slow.length === 0 || supportsSlowDisk()) return cases;
  for (const { name } of slow) {
    const refusal = `${name} requires Linux and a C23 compiler (cc) on PATH.`;
    if (names.includes(name)) throw new UsageError(refusal);
    say(`Skipped: ${refusal}`);
  }
  return cases.filter((one) => !slow.includes(one));
}

/** The names of the cases in each suite. */
function suitesOf(cases: readonly Case[]): ReadonlyMap<string, readonly string[]> {
  const suites = new Map<string, readonly string[]>();
  for (const { name, suite } of cases)
    if (suite !== undefined) suites.set(suite, [...(suites.get(suite) ?? []), name]);
  return suites;
}

const LEGEND = `
The paired ratio is the median of each round's ratio. CPU is the time of all servers per operation.
Comparisons of sysbench rates with peers include the replicas' catch-up.
Data is in the temporary directory, so on a memory file system, syncs cost nothing. TMPDIR moves it.
`;

function report(
  results: readonly CaseResult[],
  { pairs, seconds, production = false }: BenchOptions,
): void {
  const how =
    pairs === 1
      ? `Single runs of ${seconds} s, which vary widely: raise --pairs`
      : `Medians of ${pairs} pairs of ${seconds} s runs`;
  const table = tableText([['case', ...HEADS], ...results.flatMap(rowsOf)]);
  const machine = hardware();
  process.stdout.write(
    `Hardware: ${machine}, shared with the load generator. ${how}.\n\n${table}${LEGEND}`,
  );
  if (production) process.stdout.write(`${CONDITIONS}\n`);
}

/** Replaces the recorded results of these cases. */
function keep(
  results: readonly CaseResult[],
  origin: Origin,
  { pairs, seconds }: BenchOptions,
): void {
  const options = `--pairs ${pairs} --seconds ${seconds}`;
  const all = readFigures();
  const measured = results
    .filter(({ broken }) => broken === undefined)
    .map(({ name, rows }) => ({ name, options, ...origin, rows: figuresIn(rows) }));
  const byName = [...all.rates, ...measured].map((one) => [one.name, one] as const);
  writeFigures({ ...all, rates: [...new Map(byName).values()] });
}
