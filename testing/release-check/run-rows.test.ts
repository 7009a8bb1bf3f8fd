import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../harness/directory.ts';
import { ESSENTIAL_FILES, suiteOf, testFiles } from '../tiers.ts';
import { ROWS } from './rows.ts';
import { runRows } from './run-rows.ts';

const directory = temporaryDirectory('holdfast-rows-');

async function statuses(
  source: string,
  titles?: readonly string[],
  onlySlowTests = false,
): Promise<string> {
  const file = join(directory, 'sample.test.ts');
  writeFileSync(file, `import { after, test } from 'node:test';\n${source}`);
  const row = { file, level: 1, isAlone: false, onlySlowTests } as const;
  const rows = titles?.map((name) => ({ ...row, name, stack: 'shared' })) ?? [
    { ...row, name: 'file' },
  ];
  const results = await Array.fromAsync(runRows(rows, directory));
  return results.map(({ row, status }) => `${row} ${status}`).join(', ');
}

const PASSES = "test('a', () => {});";
const FAILS = "test('b', () => Promise.reject(new Error()));";
const SKIPS = "test('c', (t) => t.test('inner', { skip: 'needs Go' }));";

test('the release check reports a test file as passed only if none of its tests failed or was skipped', async () => {
  assert.equal(await statuses(PASSES), 'file passed');
  assert.equal(await statuses(PASSES + SKIPS), 'file skipped');
  assert.equal(await statuses(SKIPS + FAILS), 'file failed');
});

test('the release check reports each selected test separately, and reports a selected test that does not exist as failed', async () => {
  const source = FAILS + SKIPS + PASSES;
  assert.equal(await statuses(source, ['a', 'b', 'c']), 'b failed, c skipped, a passed');
  assert.equal(await statuses(source, ['a', 'd']), 'a passed, d failed');
});

test('the release check attributes a failed after() hook to the last test of the file', async () => {
  const source = `after(() => Promise.reject(new Error())); ${PASSES}`;
  assert.equal(await statuses(source, ['a']), 'a failed');
});

test('the release check runs only the slow tests of a mixed file, with their subtests, and fails if there is none', async () => {
  const slow = (body: string): string => `${FAILS}
    import { slowTest } from '${import.meta.resolve('../tiers.ts')}';
    slowTest('slow', {}, (t) => t.test('inner', () => { ${body} }));`;
  assert.equal(await statuses(slow(''), undefined, true), 'file passed');
  assert.equal(await statuses(slow('throw new Error();'), undefined, true), 'file failed');
  assert.equal(await statuses(PASSES, undefined, true), 'file failed');
});

test('only the release check loads the files that run its drills', () => {
  const files = new Set(ROWS.flatMap(({ stack, file }) => (stack === undefined ? [] : file)));
  assert.deepEqual([...files].map(suiteOf), ['release', 'release']);
});

test('every file in ESSENTIAL_FILES exists, and the release check includes a test file whose slow tests are defined in an imported module', () => {
  assert.deepEqual(new Set(ESSENTIAL_FILES).difference(new Set(testFiles())), new Set());
  assert.ok(ROWS.some(({ name }) => name === 'local/service/shards/shards'));
});
