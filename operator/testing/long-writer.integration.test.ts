import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { DATABASE } from '../../common/names.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { anotherPrimary, primaryOf, takeDown, textsOf } from '../../testing/harness/cluster.ts';
import { slowTest } from '../../testing/tiers.ts';
import { runSwitchover } from '../switchover.ts';
import { clientOf, type Load } from './load.ts';
import {
  cluster,
  nothingLost,
  operator,
  primary,
  replicas,
  runningLoad,
} from './shared-cluster.ts';

const LIMIT = { timeout: 170_000 };
const COPY = `${DATABASE}.copy`;
const DIGITS = `JSON_TABLE('[0,1,2,3,4,5,6,7,8,9]', '$[*]' COLUMNS (n INT PATH '$'))`;

/** A statement that inserts 10 to the power of `digits` rows. */
const insert = (digits: number): string =>
  `INSERT INTO ${COPY} (a, b) SELECT /*+ NO_BNL() */ RAND() * 1e9, 'secret' FROM ` +
  Array.from({ length: digits }, (_, index) => `${DIGITS} d${index}`).join(', ');

const request = (force = false) => runSwitchover(operator.context, operator.loop, { force });

/** Starts other writers, whose longest pause the test reports, and connects the long writer. */
async function begin(t: TestContext) {
  const load = await runningLoad();
  const old = primary();
  await old.run(`CREATE TABLE IF NOT EXISTS ${COPY}
    (id BIGINT AUTO_INCREMENT PRIMARY KEY, a INT, b CHAR(20), KEY (a), KEY (b, a))`);
  const client = await clientOf(old);
  t.after(() => client.destroy());
  t.after(() => load.stop());
  const { length } = textsOf(operator);
  return { load, old, client, events: () => textsOf(operator).slice(length) };
}

async function reportPause(t: TestContext, load: Load, change: () => Promise<unknown>) {
  let [count, at, longest] = [0, performance.now(), 0];
  const timer = setInterval(() => {
    longest = Math.max(longest, performance.now() - at);
    if (load.acknowledged.length > count)
      [count, at] = [load.acknowledged.length, performance.now()];
  }, 5);
  try {
    await change();
    await load.more();
  } finally {
    clearInterval(timer);
    t.diagnostic(`other writers paused for at most ${Math.round(longest)} ms`);
  }
}

slowTest(
  'a long statement refuses a switchover, and --force defers its rollback',
  LIMIT,
  async (t) => {
    const { load, old, client, events } = await begin(t);
    client.query(insert(9)).catch(() => undefined);
    await sleep(10_000);
    await reportPause(t, load, () =>
      assert.rejects(request(), (error: Error) => {
        t.diagnostic(error.message);
        assert.match(
          error.message,
          /session \d+ \(\w+@.*, running INSERT, \d+ s old, [\d,]+ rows modified\)/,
        );
        return !error.message.includes('secret');
      }),
    );
    assert.doesNotMatch(events(), /A new primary is needed/);
    await reportPause(t, load, () => request(true));
    assert.notEqual(primaryOf(operator), old.name);
    await nothingLost(load);
    t.diagnostic(events());
    assert.match(events(), /rejoins after the rollback of session/);
    assert.doesNotMatch(events(), /restarted|errant/);
  },
);

slowTest(
  'with a replica away, a long statement and its rollback refuse even --force',
  LIMIT,
  async (t) => {
    const { load, old, client, events } = await begin(t);
    t.after(() => cluster.down.clear());
    await takeDown(cluster, replicas(old)[0]);
    client.query(insert(9)).catch(() => undefined);
    await sleep(3000);
    await reportPause(t, load, () =>
      assert.rejects(request(true), { code: 'LONG_WRITER', message: /needs two working replicas/ }),
    );
    await old.run(`KILL ${client.threadId}`);
    await sleep(300);
    await reportPause(t, load, async () => {
      while (primaryOf(operator) === old.name)
        await request().catch((error: Error) => assert.match(error.message, /rolling back/));
    });
    assert.match(events(), /long writer on .*rolling back/);
    assert.doesNotMatch(events(), /restarted/);
    cluster.down.clear();
    await nothingLost(load);
  },
);

slowTest('a primary that is about to be stopped waits, and then hands over', LIMIT, async (t) => {
  const { load, old, client, events } = await begin(t);
  client.query(insert(9)).catch(() => undefined);
  await sleep(3000);
  t.after(() => cluster.notices.clear());
  cluster.notices.set(old.name, { leaving: true, outdated: false });
  await waitFor(
    'the wait',
    () => /running INSERT/.test(operator.loop.decided?.reason ?? ''),
    STRICT,
  );
  await reportPause(t, load, () => anotherPrimary(operator, old.name));
  cluster.notices.clear();
  await nothingLost(load);
  assert.match(events(), /rejoins after the rollback of session/);
  assert.doesNotMatch(events(), /restarted|errant/);
});

slowTest(
  'a switchover waits for an idle transaction, and until its commit is applied',
  LIMIT,
  async (t) => {
    const { load, old, client, events } = await begin(t);
    await client.query(`BEGIN; ${`${insert(4)};`.repeat(4)}`);
    await assert.rejects(request(), { message: /idle in a transaction, \d+ s old, 40,000 rows/ });
    await client.query('COMMIT');
    await reportPause(t, load, request);
    assert.notEqual(primaryOf(operator), old.name);
    assert.doesNotMatch(events(), /did not catch up|Waiting for .* to apply/);
    await nothingLost(load);
  },
);

slowTest('a statement that sleeps between its rows is a long writer', LIMIT, async (t) => {
  const { load, old, client } = await begin(t);
  client.query(insert(3).replace("'secret'", 'SLEEP(0.1)')).catch(() => undefined);
  await sleep(3000);
  await assert.rejects(request(), { code: 'LONG_WRITER', message: /running INSERT/ });
  await old.run(`KILL ${client.threadId}`);
  await nothingLost(load);
});

slowTest('a switchover waits for DDL', LIMIT, async (t) => {
  const { load, old, client, events } = await begin(t);
  await client.query(insert(4));
  using root = await old.connectAsRoot();
  const altered = root.query(`ALTER TABLE ${COPY} ADD COLUMN c CHAR(64)
    AS (SHA2(REPEAT(a, 200000), 256)) STORED, ALGORITHM = COPY`);
  await sleep(2000);
  await reportPause(t, load, () => assert.rejects(request(), { code: 'LONG_WRITER' }));
  const interrupted = assert.rejects(altered, { code: 'ER_QUERY_INTERRUPTED' });
  await old.run(`KILL QUERY ${root.threadId}`);
  await interrupted;
  assert.match(events(), /long writer on .*running ALTER TABLE/);
  await nothingLost(load);
});

slowTest('SIGTERM during a long statement does not delay the failover', LIMIT, async (t) => {
  const { load, old, client } = await begin(t);
  client.query(insert(9)).catch(() => undefined);
  await sleep(10_000);
  await reportPause(t, load, async () => {
    void old.kill('SIGTERM');
    await anotherPrimary(operator, old.name);
  });
  await nothingLost(load);
});

slowTest('a long statement that begins to wait has not ended', LIMIT, async (t) => {
  const { load, old, client } = await begin(t);
  using holder = await clientOf(old);
  await holder.query("DO GET_LOCK('held', 0)");
  // Works for four seconds, and then waits, as ALTER TABLE does for its last metadata lock.
  const statement = client.query(`INSERT INTO ${COPY} (a) SELECT /*+ NO_BNL() */
    IF(SYSDATE(6) < NOW(6) + INTERVAL 4 SECOND, LENGTH(SHA2(REPEAT(d0.n, 8e6), 256)),
      GET_LOCK('held', 60))
    FROM ${DIGITS} d0, ${DIGITS} d1, ${DIGITS} d2, ${DIGITS} d3`);
  const interrupted = assert.rejects(statement);
  await sleep(2000);
  await assert.rejects(request(), { code: 'LONG_WRITER', message: /waiting in INSERT/ });
  await old.run(`KILL ${client.threadId}`);
  await interrupted;
  await nothingLost(load);
});
