import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../harness/directory.ts';
import { readResults, record, resultOf, type Result } from './results.ts';

const ROW = 'local/frameworks';

/** Stores each result as that of another machine. */
function merged(...results: readonly Partial<Result>[]): string {
  const directory = temporaryDirectory('holdfast-results-');
  for (const [index, result] of results.entries()) {
    const machine = join(directory, `machine-${index}`);
    const details = { reason: '', log: '', seconds: 1, cpuSeconds: 1, endedAt: index };
    mkdirSync(machine);
    record(machine, { row: ROW, status: 'passed', source: 'a', ...details, ...result });
  }
  return directory;
}

test('the latest pass or failure of the same source counts, from any machine', () => {
  const statusOf = (...results: readonly Partial<Result>[]): string | undefined =>
    resultOf(readResults(merged(...results)), ROW, 'a')?.status;
  assert.equal(statusOf({ source: 'b' }), undefined);
  assert.equal(statusOf({ status: 'failed' }, { source: 'b' }), 'failed');
  assert.equal(statusOf({ status: 'failed', endedAt: 9 }, {}), 'failed');
  assert.equal(statusOf({}, { status: 'skipped' }), 'passed');
});

test('a truncated results file is refused, because it may have lost a failure', () => {
  const directory = merged({});
  writeFileSync(join(directory, 'results.jsonl'), '{"row":');
  assert.throws(() => readResults(directory), /Cannot parse the results in/);
});

test('the release check fails if a row has passed only for other source', () => {
  const args = [join(import.meta.dirname, 'main.ts'), `--out=${merged({})}`, ROW];
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.match(stdout, /\| pending \|.* passed for other source \(a\)/);
  assert.equal(status, 1);
});
