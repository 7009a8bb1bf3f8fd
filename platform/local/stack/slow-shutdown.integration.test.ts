import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { DiskFaults } from '../../../drills/harness/disk-faults.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { TestStack } from '../../../testing/harness/test-stack.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { pathsIn } from './layout.ts';

slowTest(
  'a slow shutdown finishes, and one whose disk hangs is killed',
  { timeout: 600_000 },
  async (t) => {
    const faults = await DiskFaults.build(temporaryDirectory('holdfast-shutdown-'));
    const env = { ...faults.env, HOLDFAST_DATABASE_ONLY: 'true' };
    const stack = await (await TestStack.create({ env })).start();
    t.after(stack.discard);
    await stack.healthy();
    const slow = await stack.primary();
    const hung = slow === 'mysql-0' ? 'mysql-1' : 'mysql-0';
    const flushes = { operations: ['write'], files: ['tables'] } as const;
    await stack.query(
      'CREATE TABLE holdfast.dirty (id INT PRIMARY KEY, a BINARY(255), b BINARY(255), c BINARY(255))',
    );
    await stack.query(`INSERT INTO holdfast.dirty WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 139)
    SELECT 140 * x.i + y.i, '', '', '' FROM n x, n y`);
    await stack.assertEverywhere('SELECT COUNT(*) FROM holdfast.dirty', ['19600']);
    faults.add({ ...flushes, member: slow, delayMs: 200 });
    faults.add({ ...flushes, member: hung, delayMs: Infinity });
    await stack.query("UPDATE holdfast.dirty SET a = 'x' WHERE id % 100 = 0", slow);

    const output = await stack.output('stop');
    t.diagnostic(output);
    assert.match(
      output,
      new RegExp(`${slow} is still writing its data[^]*All processes have stopped`),
    );
    const logOf = (name: string) => readFileSync(pathsIn(stack.dataDir).log(name), 'utf8');
    assert.match(logOf('supervisor'), new RegExp(`${slow} is still writing its data after 20 s`));
    assert.match(
      logOf('supervisor'),
      new RegExp(`${hung} did not stop within \\d+ s and was killed`),
    );
    assert.deepEqual(
      [slow, hung].map((name) => logOf(name).includes('Shutdown complete')),
      [true, false],
    );
  },
);
