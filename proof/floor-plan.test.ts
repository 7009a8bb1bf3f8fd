import assert from 'node:assert/strict';
import { readFileSync, globSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { test } from 'node:test';

const ROOT = join(import.meta.dirname, '..');

/** The folders from the ground up. A file imports only from its own folder and those before. */
const FLOORS = [
  'common', 'mysql-client', 'service', 'operator', 'local', 'backup', 'charts-ts', 'kubectl',
  'import', 'page', 'cli', 'proof',
];

/** Tests, and what only they use, may look anywhere. */
const isOfTests = (file: string): boolean => /\.test\.ts$|\/testing\//.test(file);

/** What a file loads at its start. A program that it starts later is no import. */
function importsOf(file: string): readonly string[] {
  const specifiers = readFileSync(join(ROOT, file), 'utf8').matchAll(/\bfrom '(\.[^']+)'/g);
  return [...specifiers].map(([, path = '']) => relative(ROOT, join(ROOT, dirname(file), path)));
}

test('a folder knows only those below it, and nothing knows proof/', () => {
  const files = globSync(`{${FLOORS.join(',')}}/**/*.ts`, { cwd: ROOT })
    .filter((file) => !isOfTests(file));
  assert.ok(files.length > 300, 'the files are found');
  const floorOf = (file: string): number => FLOORS.indexOf(file.split('/')[0] ?? '');
  const upwards = files.flatMap((file) => importsOf(file)
    .filter((other) => floorOf(other) > floorOf(file))
    .map((other) => `${file} imports ${other}`));
  assert.deepEqual(upwards, []);
});
