import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { set, TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';

slowTest(
  'the setting that a warning names makes a variable last, and its rolling reload causes no warning',
  { timeout: 170_000 },
  async (t) => {
    const stack = await TestStack.create();
    t.after(stack.discard);
    await stack.start(...set('databaseOnly=true'));
    const differing = async (): Promise<readonly string[]> =>
      ((await stack.status()).operator?.differingVariables ?? []).map(({ name }) => name);
    {
      using root = await stack.connect();
      await root.query('SET ROLE ALL');
      await root.query('SET PERSIST max_connections = 777');
      await stack.until('the warning', (now) => now.operator?.differingVariables?.length === 1);
      t.diagnostic((await stack.run('status')).stdout);
      await root.query('RESET PERSIST IF EXISTS max_connections');
    }

    // holdfast's sessions set long_query_time for themselves, which MySQL records as it does a SET
    // GLOBAL. So only the members' configurations tell this change from an administrator's.
    const settings = set('mysql.config.max_connections=777', 'mysql.slowQueryMs=500');
    const reload = stack.output('reload', ...settings).then(() => true);
    const named = new Set<string>();
    do for (const name of await differing()) named.add(name);
    while (!(await Promise.race([reload, sleep(200, false)])));
    assert.deepEqual([...named], ['max_connections']);
    await stack.assertEverywhere('SELECT @@max_connections', ['777']);
    await stack.until('no warning', (now) => now.operator?.differingVariables?.length === 0);
  },
);
