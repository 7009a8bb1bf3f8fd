import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { ROOT } from '../../common/paths.ts';
import { serverTestOptions } from '../tiers.ts';
import type { Result } from './results.ts';
import type { Row } from './rows.ts';

/**
 * A process that prints nothing for this long is killed. The limit exceeds every test's timeout.
 */
const SILENCE_MS = 3_600_000;
/** Matches a skipped test in TAP, and in the output of `npm run compatibility`. */
const SKIPPED = /^(?: *ok \d+ .* # (?:SKIP|TODO)|\[\d+ s\] \w+: skipped\.) ?(.*)/m;
const FAILED = /^ *not ok \d+ - (.*)/m;

function start({ name, file, args = [], env }: Row, titles: readonly string[]) {
  const testOptions = [
    '--test',
    '--test-reporter=tap',
    ...serverTestOptions(!name.startsWith('local/')),
    ...titles.map((title) => `--test-name-pattern=^${title}$`),
  ];
  const options = file.endsWith('.test.ts') ? testOptions : [];
  return spawn(process.execPath, ['--require=./common/node-24.cjs', ...options, file, ...args], {
    cwd: ROOT,
    env: { ...process.env, ...env, HOLDFAST_TIER: 'full', NODE_TEST_CONTEXT: undefined },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
}

function verdictOf(output: string, error?: string): Pick<Result, 'status' | 'reason'> {
  const failure = FAILED.exec(output)?.[1] ?? error;
  if (failure !== undefined) return { status: 'failed', reason: failure };
  const skip = SKIPPED.exec(output)?.[1];
  return { status: skip === undefined ? 'passed' : 'skipped', reason: skip ?? '' };
}

/**
 * Runs one release check, or several tests of one file in one process so that they share a holdfast
 * installation. Yields each result as soon as it is known.
 */
export async function* runRows(
  rows: readonly Row[],
  logDirectory: string,
): AsyncGenerator<Omit<Result, 'commit'>> {
  let [current] = rows;
  if (current === undefined) return;
  const stamp = Date.now();
  const logOf = ({ name }: Row): string =>
    join(logDirectory, `${name.replaceAll('/', '_')}.${stamp}.log`);
  const pending = new Set(rows);
  let log = logOf(current);
  let output = '';
  let startedAt = performance.now();

  function finish(row: Row, error?: string): Omit<Result, 'commit'> {
    const seconds = Math.round((performance.now() - startedAt) / 1000);
    const result = { row: row.name, seconds, log, ...verdictOf(output, error) };
    pending.delete(row);
    output = '';
    startedAt = performance.now();
    return result;
  }

  const titles = rows.flatMap(({ test }) => test ?? []);
  const child = start(current, titles);
  const closed = once(child, 'close');
  const silence = setTimeout(() => child.kill(), SILENCE_MS);
  child.stderr.on('data', (chunk: Buffer) => appendFileSync(log, chunk));
  let hasFailedTest = false;
  for await (const line of createInterface(child.stdout)) {
    silence.refresh();
    current = rows.find(({ test }) => line === `# Subtest: ${test}`) ?? current;
    log = logOf(current);
    appendFileSync(log, `${line}\n`);
    output += `${line}\n`;
    const title = /^(?:not )?ok \d+ - (\S+)/.exec(line)?.[1];
    if (title === undefined || title !== current.test) continue;
    hasFailedTest ||= FAILED.test(line);
    yield finish(current);
  }
  await closed;
  clearTimeout(silence);

  const error = child.exitCode === 0 ? undefined : `exit ${child.exitCode ?? child.signalCode}`;
  // If the process failed although all tests passed, as when an after() hook throws, report the
  // last test as failed.
  if (error !== undefined && !hasFailedTest && pending.size === 0) pending.add(current);
  for (const row of pending)
    yield finish(row, error ?? (row.test && `${row.file} has no such test`));
}
