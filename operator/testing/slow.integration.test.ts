import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { anotherPrimary, takeDown, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { value } from '../../testing/harness/replication.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { NEEDS_STRACE } from '../../testing/harness/strace.ts';
import { clientOf, sameEverywhere } from './load.ts';
import { asRoot } from './root.ts';
import { cluster, observed, operator, primary, proxyOf, watchEvents } from './shared-cluster.ts';
import { traceSyncs } from './syncs.ts';

const LIMIT = { timeout: 170_000 };
const TRACED = { ...LIMIT, skip: NEEDS_STRACE };

await primary().run('CREATE TABLE holdfast.slow (id INT AUTO_INCREMENT PRIMARY KEY, data BLOB)');

/**
 * Waits for a healthy cluster. The returned `events` function gives what the operator has reported
 * since then.
 */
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

test(
  'a large commit causes no failover when the primary needs 4 s to sync its binary log',
  TRACED,
  async (t) => {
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
  },
);

const delayRelayLogSyncs = (replica: TestMember) =>
  traceSyncs({ pid: proxyOf(replica).process.pid, dataDir: replica.dataDir }, 'relay', 5000);

test('replicas that are slow to sync a transaction cause no failover', TRACED, async (t) => {
  const { replicas, connection, events } = await begin();
  const detach = await Promise.all(replicas.map((replica) => delayRelayLogSyncs(replica)));
  for (const one of detach) t.after(one);
  await connection.query("INSERT INTO slow (data) VALUES ('a')");
  for (const one of detach) assert.notEqual(await one(), 0);
  assert.doesNotMatch(events(), /A new primary is needed/);
});

test(
  "the operator's count of commits that await a replica's acknowledgment includes writes sent as prepared statements",
  TRACED,
  async (t) => {
    const { primary, replicas, connection } = await begin();
    for (const replica of replicas) t.after(await delayRelayLogSyncs(replica));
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
    // Make the primary look overloaded by adding clients that never read their query results. The
    // operator measures load by running sessions. These clients count as running, unlike the
    // sessions above, which wait for a row lock.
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
    // Stall the disk for 15 s. The operator waits longer than 15 s before it replaces a primary
    // that is merely overloaded. A failover within that time therefore proves that the operator
    // detected the stalled disk.
    t.after(await traceSyncs(primary, 'binlog', 15_000));
    await Promise.race([
      connection.commit().catch(() => undefined),
      anotherPrimary(operator, primary.name),
    ]);
    assert.match(events(), /A new primary is needed: .* its disk is stalled/);
  },
);

test(
  'a failover waits, without reporting an error, while the replicas need 13 s to apply a transaction',
  LIMIT,
  async () => {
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
  },
);

test('an idle root session does not block a switchover', LIMIT, async () => {
  const { primary } = await begin();
  const root = await primary.connectAsRoot();
  operator.loop.requestSwitchover(undefined);
  await anotherPrimary(operator, primary.name);
  await assert.rejects(root.query('DO 0'));
  assert.equal(await value(await primary.connect('operator'), 'SELECT @@super_read_only'), 1);
});

test(
  'after a failover, root cannot complete a write on the old primary, however often root reconnects',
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
