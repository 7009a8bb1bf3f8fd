import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { MUTANTS } from './mutants.ts';
import { edited } from './mutate.ts';

const ROOT = join(import.meta.dirname, '../../..');

test('each mutant finds the text that it changes, once', () => {
  for (const { edits } of MUTANTS)
    for (const edit of edits) edited(readFileSync(join(ROOT, edit.file), 'utf8'), edit);
});
