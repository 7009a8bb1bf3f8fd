import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../drills/random.ts';
import { generateSchema } from './generate/schema.ts';
import { generateScript } from './generate/scripts.ts';
import { formatSession, parseSession } from './sql-file.ts';

test('generated sessions round-trip through the SQL file format', () => {
  for (let seed = 0; seed < 500; seed += 1) {
    const random = new Random(seed);
    const options = { name: 'case', idBase: 10_000, isReadOnly: false };
    const { idBase: _, ...script } = generateScript(random, generateSchema(random, true), options);
    const session = { script, mode: 'kill', at: 2, timing: 'replicated' } as const;
    assert.deepEqual(parseSession('case', formatSession(session, 'two\nlines')), session);
  }
});
