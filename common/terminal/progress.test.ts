import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plainProgress } from './progress.ts';

test('without a terminal, progress lines are throttled per task, but completion is always printed', (context) => {
  let now = 0;
  context.mock.method(performance, 'now', () => now);
  const lines: string[] = [];
  const progress = plainProgress((line) => lines.push(line));
  for (now = 0; now < 7000; now += 100) progress.busy('programs', `${now} of 7000 bytes`);
  for (now = 7000; now < 20_000; now += 100)
    progress.busy('data', now < 8000 ? 'mysql-0, mysql-1' : 'mysql-1');
  progress.done('programs', 'fetched');
  progress.done('programs', 'fetched');
  assert.deepEqual(lines, [
    'programs: 0 of 7000 bytes',
    'programs: 3000 of 7000 bytes',
    'programs: 6000 of 7000 bytes',
    'data: mysql-0, mysql-1',
    'data: mysql-1',
    'programs: fetched',
  ]);
});
