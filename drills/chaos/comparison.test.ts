import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { dirname } from 'node:path';
import { test } from 'node:test';
import { entryOf } from '../../common/history/classify.ts';
import { historyFile } from '../../common/history/file.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { Comparison } from './comparison.ts';

test('reports each DATA_DIFFERS event once, even after the repair', async () => {
  const dataDir = temporaryDirectory('holdfast-comparison-');
  const file = pathsIn(dataDir).history.operator;
  mkdirSync(dirname(file), { recursive: true });
  await historyFile(file)(() =>
    ['DATA_DIFFERS', 'RESEED_COMPLETED', 'DATA_VERIFIED'].map((code, second) =>
      entryOf('operator', {
        at: `2026-01-01T00:00:0${second}.000Z`,
        code,
        text: 'mysql-1',
        isWarning: false,
      }),
    ),
  );
  const comparison = new Comparison(dataDir);
  assert.deepEqual(await comparison.takeViolations(), [
    'DATA_DIFFERS at 2026-01-01T00:00:00.000Z: mysql-1.',
  ]);
  assert.deepEqual(await comparison.takeViolations(), []);
});
