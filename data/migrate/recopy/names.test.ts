import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { parseTable, recopyCommand } from './names.ts';

test('the printed command names the same tables after a shell has parsed it', () => {
  const tables = ['sale', 'a.b', "it's", 'x`y', '$HOME *', '表'].flatMap((name) => [
    { database: 'shop', name },
    { database: '-x', name },
  ]);
  const words = recopyCommand(tables).replace('npx holdfast migrate recopy', '');
  const lines = execFileSync('sh', ['-c', `printf '%s\\n' ${words}`], { encoding: 'utf8' });
  assert.deepEqual(lines.trimEnd().split('\n').map(parseTable), tables);
});

test('a table needs exactly one database', () => {
  for (const text of ['', 'sale', 'shop.', 'a.b.c', '`a.b'])
    assert.equal(parseTable(text), undefined);
});
