import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { edited } from '../simulation/mutate.ts';
import { MUTANTS } from './mutants.ts';

const ROOT = join(import.meta.dirname, '../..');

test("each mutant's search text occurs exactly once in its source file", () => {
  for (const { edits } of MUTANTS)
    for (const edit of edits) edited(readFileSync(join(ROOT, edit.file), 'utf8'), edit);
});
