import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { anotherPrimary, takeDown, waitUntilHealthy } from '../proof/harness/cluster.ts';
import { value } from '../proof/harness/replication.ts';
import { STRICT, waitFor } from '../proof/harness/wait.ts';
import { clientOf, sameEverywhere } from './testing/load.ts';
import { asRoot } from './testing/root.ts';
import { cluster, observed, operator, primary, watchEvents } from './testing/shared-cluster.ts';
import { NEEDS_STRACE, traceSyncs } from './testing/syncs.ts';

const LIMIT = { timeout: 170_000 };
const TRACED = { ...LIMIT, skip: NEEDS_STRACE };

await primary().run('CREATE TABLE holdfast.slow (id INT AUTO_INCREMENT PRIMARY KEY, data BLOB)');

/** Waits for a healthy cluster. `events` returns what the operator has reported since. */
async function begin() {
  const primary = cluster.member(await waitUntilHealthy(operator, 90_000));
  await sameEverywhere(cluster.members);
  return {
    primary,
    replicas: cluster.members.filter((member) => member !== primary),
    connection: await primary.connect('operator', { database: 'holdfast' }),
    events: watchEvents(),
  };
}

test('a large commit that takes 4 s to sync causes no failover', TRACED, async (t) => {
  const { primary, connection, events } = await begin();
  await connection.query('SET SESSION cte_max_recursion_depth = 50000');
  await connection.beginTransaction();
  await connection.query(`INSERT INTO slow (data)
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000)
    SELECT RANDOM_BYTES(1000) FROM n`);
  const detach = await traceSyncs(primary, 'binlog', 4000);
  t.after(detach);
  await connection.commit();
  await detach();
  assert.doesNotMatch(events(), /A new primary is needed/);
  await connection.query('TRUNCATE slow');
  await sameEverywhere(cluster.members, 90_000);
});

test('replicas that are slow to sync a transaction cause no failover', TRACED, async (t) => {
  const { replicas, connection, events } = await begin();
  const detach = await Promise.all(replicas.map((replica) => traceSyncs(replica, 'relay', 2500)));
  for (const one of detach) t.after(one);
  await connection.query("INSERT INTO slow (data) VALUES ('a')");
  assert.doesNotMatch(events(), /A new primary is needed/);
});

test(
  'the operator counts a prepared statement that waits for its acknowledgment as a waiting commit',
  TRACED,
  async (t) => {
    const { primary, replicas, connection } = await begin();
    for (const replica of replicas) t.after(await traceSyncs(replica, 'relay', 2500));
    await Promise.all([
      connection.execute('INSERT INTO slow (data) VALUES (?)', ['b']),
      waitFor('the waiting commit', () => observed(primary).status?.waiting === 1, STRICT),
    ]);
  },
);

test(
  'a switchover lets a commit in flight finish before it demotes the old primary',
  TRACED,
  async (t) => {
    const { primary, events } = await begin();
    t.after(await traceSyncs(primary, 'binlog', 500));
    (await clientOf(primary)).query('INSERT INTO holdfast.slow VALUES ()').catch(() => undefined);
    await sleep(50);
    operator.loop.requestSwitchover(undefined);
    await anotherPrimary(operator, primary.name);
    assert.doesNotMatch(events(), /demoted.*has stopped accepting writes/s);
  },
);

test(
  'a primary with a hung disk is replaced, even though piled-up sessions make it look merely overloaded',
  TRACED,
  async (t) => {
    const { primary, connection, events } = await begin();
    const locking = "INSERT INTO holdfast.slow VALUES (800000, 'c')";
    await connection.beginTransaction();
    await connection.query(locking);
    for (let count = 0; count < 40; count += 1)
      (await clientOf(primary)).query(locking).catch(() => undefined);
    // Make the primary look overloaded with clients that do not read their results. Unlike sessions
    // that wait for a row lock, these count as running.
    for (let count = 0; count < 40; count += 1) {
      const reader = await clientOf(primary);
      t.after(() => reader.destroy());
      reader
        .query("SELECT REPEAT('x', 1e6) FROM information_schema.collations")
        .catch(() => undefined);
      reader.pause();
    }
    const running = () => observed(primary).load?.running ?? 0;
    await waitFor('the readers to count', () => running() >= 40 && running() < 60, STRICT);
    // 15 s is less than the timeout for a busy primary, so only detecting the hung disk can cause the
    // failover.
    t.after(await traceSyncs(primary, 'binlog', 15_000));
    await Promise.race([
      connection.commit().catch(() => undefined),
      anotherPrimary(operator, primary.name),
    ]);
    assert.match(events(), /A new primary is needed: .* its disk is stalled/);
  },
);

test('a failover waits for an applier that needs 13 s, and reports no error', LIMIT, async () => {
  const { primary, connection, events } = await begin();
  const id = await value<number>(connection, 'SELECT @@server_id');
  await connection.query("SET SESSION binlog_format = 'STATEMENT'");
  await connection.query(
    `INSERT INTO slow VALUES (900000, SLEEP(IF(@@global.server_id = ${id}, 0, 13)))`,
  );
  await takeDown(cluster, primary);
  const next = cluster.member(await anotherPrimary(operator, primary.name));
  assert.doesNotMatch(events(), /Changing the primary failed|cannot apply/);
  const count = 'SELECT COUNT(*) FROM holdfast.slow WHERE id = 900000';
  assert.equal(await value(await next.connect('operator'), count), 1);
  cluster.down.clear();
});

test('an idle root session does not block a switchover', LIMIT, async () => {
  const { primary } = await begin();
  const root = await primary.connectAsRoot();
  operator.loop.requestSwitchover(undefined);
  await anotherPrimary(operator, primary.name);
  await assert.rejects(root.query('DO 0'));
  assert.equal(await value(await primary.connect('operator'), 'SELECT @@super_read_only'), 1);
});

test(
  'no write by root succeeds on a replaced primary, however often root reconnects',
  LIMIT,
  async () => {
    const { primary } = await begin();
    await primary.freeze();
    const next = cluster.member(await anotherPrimary(operator, primary.name));
    const state = { acknowledged: 0, isOver: false };
    const write = async () => {
      await asRoot(primary, "INSERT INTO holdfast.slow (data) VALUES ('root')");
      state.acknowledged += 1;
    };
    const writers = [1, 2, 3].map(async () => {
      while (!state.isOver) await write().catch(() => sleep(5));
    });
    await primary.thaw();
    await waitFor('its demotion', () => observed(primary).status?.readOnly === true, STRICT);
    state.isOver = true;
    await Promise.all(writers);
    const count = "SELECT COUNT(*) FROM holdfast.slow WHERE data = 'root'";
    assert.deepEqual(
      [state.acknowledged, await value(await next.connect('operator'), count)],
      [0, 0],
    );
  },
);
