import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Job } from './jobs.ts';
import { startMeasured, type Usage } from './measured.ts';
import { schedule } from './schedule.ts';

export interface Options {
  readonly width: number;
  readonly logDirectory: string;
  /** Ends the run at the first failure. */
  readonly bail: boolean;
  /** Ends the run, and reports the running jobs as failed. */
  readonly signal: AbortSignal;
  readonly print: (line: string) => void;
}

const FAILURE_CHARS = 12_000;
/** The first lines of the first error in the spec reporter's summary. */
const FIRST_ERROR = /(?<=failing tests:\n\n)(?:.*\n){1,16}/;
/** A test that the spec reporter shows as skipped, unless it is only slow. */
const SKIPPED = /﹣ (?!.*# slow: ).*/g;

/**
 * Runs jobs, and prints a line for each. Prints a failure at once and again at the end, followed by
 * the first error of each, because CI may keep only the end of the output.
 * @returns the usage of the jobs that passed, by name
 */
export async function execute(
  jobs: readonly Job[],
  { width, logDirectory, bail, signal, print }: Options,
): Promise<ReadonlyMap<string, Usage>> {
  const passed = new Map<string, Usage>();
  const failures: string[] = [];
  const firstErrors: string[] = [];
  const bailed = new AbortController();
  const stopped = AbortSignal.any([signal, bailed.signal]);
  const env = {
    HOLDFAST_TIER: process.env['HOLDFAST_TIER'] ?? 'quick',
    NODE_TEST_CONTEXT: undefined,
  };
  mkdirSync(logDirectory, { recursive: true });

  await schedule(jobs, width, async ({ name, argv }) => {
    if (stopped.aborted) return;
    const log = join(logDirectory, `${name.replaceAll(/[^\w.-]+/g, '_')}.log`);
    writeFileSync(log, '');
    const { stdout, stderr, kill, ended } = startMeasured(argv, env);
    for (const stream of [stdout, stderr])
      stream.on('data', (chunk: Buffer) => appendFileSync(log, chunk));
    stopped.addEventListener('abort', kill);
    const { exitCode, ...usage } = await ended;
    stopped.removeEventListener('abort', kill);
    if (bailed.signal.aborted) return;

    const output = readFileSync(log, 'utf8');
    const count = `[${passed.size + failures.length + 1}/${jobs.length}]`;
    const line = `${count} ${name}: ${usage.seconds} s, ${usage.cpuSeconds} s of CPU`;
    if (exitCode === 0) {
      passed.set(name, usage);
      print([`✔ ${line}`, ...(output.match(SKIPPED) ?? [])].join('\n    '));
      return;
    }
    const failure = `✖ ${line}\n${output.slice(-FAILURE_CHARS)}\nWhole output: ${log}\n`;
    failures.push(failure);
    firstErrors.push(FIRST_ERROR.exec(output)?.[0] ?? `${name}\n`);
    if (bail) bailed.abort();
    else print(failure);
  });

  if (failures.length > 0) print(`\nFailures:\n\n${failures.join('\n')}`);
  if (failures.length > 1) print(`First errors:\n\n${firstErrors.join('\n')}`);
  const rest = jobs.length - passed.size - failures.length;
  print(`${passed.size} passed, ${failures.length} failed${rest > 0 ? `, ${rest} not run` : ''}.`);
  return passed;
}
