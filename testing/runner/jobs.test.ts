import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../common/paths.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { testFiles } from '../tiers.ts';
import { batchedJobsOf, byRank, jobOf } from './jobs.ts';

test('every test file is in exactly one job', () => {
  const args = batchedJobsOf(byRank(testFiles())).flatMap(({ argv }) => argv);
  assert.deepEqual(args.filter((arg) => arg.endsWith('.test.ts')).sort(), testFiles());
});

const PASSES = "test('passes', () => {});";
const WAITS = 'await new Promise((resolve) => setTimeout(resolve, 300));';

for (const [what, source, status] of [
  ['passes with a top-level await before its tests', `${WAITS} ${PASSES}`, 0],
  ['fails if a test after a top-level await would', `${PASSES} ${WAITS} test(() => null.a);`, 1],
  ['fails if it throws while it loads', `${WAITS} ${PASSES} null.a;`, 1],
] as const)
  test(`an integration test file ${what}`, () => {
    const file = join(temporaryDirectory('holdfast-job-'), 'a.integration.test.ts');
    writeFileSync(file, `import { test } from 'node:test'; ${source}`);
    const [node = '', ...args] = jobOf(file).argv;
    const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
    assert.equal(spawnSync(node, args, { cwd: ROOT, env }).status, status);
  });

test('a file that keeps several CPUs busy runs alone, whether or not it starts servers', () => {
  const files = [
    'data/backup/restore/restore.integration.test.ts',
    'testing/simulation/simulation.property.test.ts',
    'common/gtid/set.property.test.ts',
  ];
  assert.deepEqual(
    batchedJobsOf(files).map(({ needs }) => needs),
    ['machine', 'machine', 'core'],
  );
});
