import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { checkHistory, describeFinding, writeFailureReport } from '../index.ts';
import { historyOf, operation } from '../testing/histories.ts';

const error = { code: 1290, message: '"><script>\u001B[2J' };
const history = historyOf([
  { ...operation(1000, 1500, { type: 'insert', value: 4 }, 'unknown'), error },
]);
const findings = checkHistory(history);

test('a report has the seed, the conflict, and a history that can be checked again', () => {
  const directory = join(temporaryDirectory('holdfast-report-'), 'round');
  const faults = [{ name: '<script>', fromMs: 0, toMs: 2000, workingEndpoints: [] }];
  const statuses = [{ atMs: 0, situation: '<script>' }];
  const page = readFileSync(
    writeFailureReport(directory, { seed: 7, history, faults, statuses, findings }),
    'utf8',
  );
  assert.match(page, /<h1>Seed 7, round 1<\/h1>/);
  assert.match(page, /<li>1\.000–1\.500 s, a: insert 4 \(unknown, 1290: &quot;>&lt;script>/);
  assert.doesNotMatch(page, /<script|NaN/);
  const saved = JSON.parse(readFileSync(join(directory, 'report.json'), 'utf8'));
  assert.deepEqual(checkHistory(saved.history), findings);
});

test("a server's message cannot control the terminal", () => {
  const text = findings.map(describeFinding).join('');
  assert.ok(text.includes('[2J') && !text.includes('\u001B'));
});
