import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { machineCpuSeconds, treeCpuSeconds } from '../runner/cpu.ts';
import { startMeasured, type Measured } from '../runner/measured.ts';
import { serverTestOptions, slowTestOptions } from '../tiers.ts';
import type { Outcome } from './results.ts';
import { placeOf, type Row } from './rows.ts';

/**
 * A process that prints nothing for this long is killed. The limit exceeds every test's timeout.
 */
const SILENCE_MS = 3_600_000;
/** Matches what was skipped in TAP, by `npm run compatibility`, and by `holdfast chaos`. */
const SKIPPED = /^(?: *ok \d+ .* # (?:SKIP|TODO)|\[\d+ s\] \w+: skipped\.|Skipped:) ?(.*)/m;
const FAILED = /^(?: *not ok \d+ -|FAIL:) (.*)/m;
/** Node reports a file in which no test ran as one passed test. */
const EMPTY = /^ok \d+ - \S+\.test\.ts$/m;

/** The first line of the output is the PID. */
function start(row: Row, titles: readonly string[]): Measured {
  const { file, args = [], env, onlySlowTests = false } = row;
  const testOptions = [
    '--test',
    '--test-reporter=tap',
    ...serverTestOptions(placeOf(row) !== 'local'),
    ...(onlySlowTests ? slowTestOptions : []),
    ...titles.map((title) => `--test-name-pattern=^${title}$`),
  ];
  const options = file.endsWith('.test.ts') ? testOptions : [];
  const argv = [process.execPath, '--require=./common/preload.cjs', ...options, file, ...args];
  return startMeasured(['sh', '-c', 'echo $$; exec "$@" 2>&1', 'row', ...argv], {
    ...env,
    HOLDFAST_TIER: onlySlowTests ? 'slow' : 'full',
    NODE_TEST_CONTEXT: undefined,
  });
}

function verdictOf(output: string, error?: string): Pick<Outcome, 'status' | 'reason'> {
  const failure = FAILED.exec(output)?.[1] ?? (EMPTY.test(output) ? 'no test ran' : error);
  if (failure !== undefined) return { status: 'failed', reason: failure };
  const skip = SKIPPED.exec(output)?.[1];
  return { status: skip === undefined ? 'passed' : 'skipped', reason: skip ?? '' };
}

/**
 * Runs one row, or several drills in one process so that they share a stack. Yields each outcome as
 * soon as it is known. The first row includes the setup, and the last one the cleanup.
 */
export async function* runRows(
  rows: readonly Row[],
  logDirectory: string,
): AsyncGenerator<Outcome> {
  const [first] = rows;
  if (first === undefined) return;
  const log = join(logDirectory, `${first.name.replaceAll('/', '_')}.${Date.now()}.log`);
  const isLocal = placeOf(first) === 'local';
  const pending = new Set(rows.map(({ name }) => name));
  const unreported = new Set(first.stack === undefined ? [] : pending);
  let output = '';
  let before = { ms: performance.now(), cpu: isLocal ? 0 : machineCpuSeconds() };

  function finish(row: string, ownCpu: number, error?: string): Outcome {
    const now = { ms: performance.now(), cpu: isLocal ? ownCpu : machineCpuSeconds() };
    const seconds = Math.round((now.ms - before.ms) / 1000);
    const cpuSeconds = Math.max(0, Math.round(now.cpu - before.cpu));
    const outcome = { row, seconds, cpuSeconds, log, ...verdictOf(output, error) };
    pending.delete(row);
    output = '';
    before = now;
    return outcome;
  }

  const { stdout, stderr, kill, ended } = start(first, [...unreported]);
  const silence = setTimeout(kill, SILENCE_MS);
  stderr.resume();
  let pid: number | undefined;
  let hasFailedRow = false;
  for await (const line of createInterface(stdout)) {
    silence.refresh();
    pid ??= Number(line);
    appendFileSync(log, `${line}\n`);
    output += `${line}\n`;
    const title = /^(?:not )?ok \d+ - (\S+)/.exec(line)?.[1] ?? '';
    if (!unreported.delete(title) || unreported.size === 0) continue;
    hasFailedRow ||= FAILED.test(line);
    yield finish(title, treeCpuSeconds(pid));
  }
  const { exitCode, cpuSeconds } = await ended;
  clearTimeout(silence);

  const error = exitCode === 0 || hasFailedRow ? undefined : `exit ${exitCode}`;
  for (const row of pending)
    yield finish(row, cpuSeconds, unreported.has(row) ? `${first.file} did not run it` : error);
}
