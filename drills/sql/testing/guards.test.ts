import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../../common/paths.ts';
import { edited } from '../../../testing/simulation/mutate.ts';
import { GUARDS } from './guards.ts';

test("each guard's search text occurs exactly once in its source file", () => {
  for (const edit of Object.values(GUARDS).flat())
    edited(readFileSync(join(ROOT, edit.file), 'utf8'), edit);
});
