import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../common/paths.ts';
import { onlyPlanned } from './plan.ts';
import { readFigures } from './tables/record.ts';
import { DOCUMENTS, onlyPublished } from './tables/writer.ts';

for (const [name, update] of Object.entries(DOCUMENTS)) {
  test(`the measured numbers quoted in ${name} match measurements.json`, (t) => {
    const path = join(ROOT, name);
    const text = update(readFileSync(path, 'utf8'), readFigures());
    t.assert.fileSnapshot(text, path, { serializers: [(x: string) => x] });
  });
}

test('measurements.json contains only results that are published, and that "npm run figures" can measure again', () => {
  assert.deepEqual(readFigures(), onlyPublished(onlyPlanned(readFigures())));
});
