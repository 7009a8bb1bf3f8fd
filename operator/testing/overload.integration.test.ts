import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { EPOCH_TABLE } from '../../common/names.ts';
import { set, TestStack } from '../../testing/harness/test-stack.ts';

const LIMIT = { timeout: 170_000 };
const HEAVY = "SELECT /*+ MAX_EXECUTION_TIME(8000) */ BENCHMARK(1e9, SHA2('a', 256))";

const stack = await TestStack.start(
  ...set('databaseOnly=true', 'databases=[shop]', 'mysql.config.max_connections=5000'),
);
after(stack.kill);
afterEach(() => stack.disconnect());
const shop = await stack.loginOf('shop');
await stack.query('CREATE TABLE shop.item (id INT AUTO_INCREMENT PRIMARY KEY)');
const ports = {
  directly: Number(await stack.query('SELECT @@port')),
  'through the gateway': Number(shop.port),
};

const logIn = (length: number, port: number) =>
  Promise.all(Array.from({ length }, () => stack.logIn({ ...shop, port })));

/**
 * Asserts that `load` causes no failover, and that all concurrent writes by other clients succeed.
 */
async function tolerates(port: number, load: () => Promise<unknown>): Promise<void> {
  const epoch = await stack.query(`SELECT epoch FROM ${EPOCH_TABLE}`);
  const over = new AbortController();
  const writes = (await logIn(4, port)).map(async (writer) => {
    while (!over.signal.aborted) {
      await writer.query('INSERT INTO item VALUES ()');
      await sleep(20);
    }
  });
  await Promise.all([load().finally(() => over.abort()), ...writes]);
  assert.deepEqual(await stack.query(`SELECT epoch FROM ${EPOCH_TABLE}`), epoch);
}

for (const [route, port] of Object.entries(ports)) {
  test(`500 CPU-heavy queries sent ${route} cause no failover`, LIMIT, async () => {
    const sessions = await logIn(500, port);
    await tolerates(port, () => Promise.all(sessions.map((session) => session.query(HEAVY))));
  });

  test(`2,000 simultaneous logins made ${route} cause no failover`, LIMIT, () =>
    tolerates(port, () => logIn(2000, port)),
  );
}
