import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import {
  anotherPrimary,
  primaryOf,
  takeDown,
  textsOf,
  waitUntilHealthy,
} from '../../testing/harness/cluster.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { clientOf, rowsOn, write } from './load.ts';
import {
  cluster,
  nothingLost,
  operator,
  primary,
  replaceOperator,
  replicas,
  runningLoad,
} from './shared-cluster.ts';

const LIMIT = { timeout: 120_000 };

/** Lets a member run for a small part of the time only, as on a machine that is too busy. */
async function slowDown(member: TestMember, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await member.freeze();
    await sleep(50);
    await member.thaw();
    await sleep(2);
  }
}

test('three empty members become a primary and two replicas', LIMIT, async () => {
  assert.equal(await waitUntilHealthy(operator), 'mysql-0');
  assert.equal(existsSync(cluster.mark), true);
  await waitFor(
    'all to know epoch 1',
    () => operator.loop.observe().members.every(({ status }) => status?.row?.epoch === 1),
    STRICT,
  );
});

const LEAVING = { leaving: true, outdated: true };
const OUTDATED = { leaving: false, outdated: true };

test(
  'when a rollout is about to stop the primary, the operator switches over to the replica that is already updated',
  LIMIT,
  async () => {
    const load = await runningLoad();
    const leaving = primary();
    const [outdated, updated] = replicas(leaving);
    cluster.notices.set(outdated.name, OUTDATED).set(leaving.name, LEAVING);
    operator.loop.nudge();
    await waitFor('a hand-over that is owed', () => operator.loop.isChangePending, STRICT);
    await operator.settle(10_000);
    assert.equal(operator.loop.isChangePending, false);
    assert.equal(primary().name, updated.name);
    assert.match(
      textsOf(operator),
      new RegExp(`^${outdated.name} and ${updated.name} fenced`, 'm'),
    );
    await load.more();
    await leaving.kill('SIGKILL');
    cluster.notices.clear();
    await nothingLost(load);
    assert.equal(primary().name, updated.name);
  },
);

test(
  'the operator reports a switchover as pending until there is a new primary, even if the old primary freezes midway',
  LIMIT,
  async (t) => {
    const leaving = cluster.member(await waitUntilHealthy(operator));
    cluster.notices.set(leaving.name, LEAVING);
    operator.loop.nudge();
    while (!textsOf(operator).includes(`${leaving.name} is about to be stopped`))
      await setImmediate();
    await leaving.freeze();
    t.after(leaving.thaw);
    await operator.settle(10_000);
    assert.notEqual(primary().name, leaving.name);
    await leaving.thaw();
    cluster.notices.clear();
    assert.notEqual(await waitUntilHealthy(operator), leaving.name);
  },
);

test(
  'after kill -9 of the primary, another member takes over and the old primary rejoins',
  LIMIT,
  async () => {
    const load = await runningLoad();
    const old = primary();
    await old.kill('SIGKILL');
    await load.more();
    assert.notEqual(primaryOf(operator), old.name);
    await nothingLost(load);
    assert.match(textsOf(operator), /mysql-\d promoted to primary after \d+ ms/);
  },
);

test(
  'loses no write when the new primary is killed while the old one is rejoining',
  LIMIT,
  async () => {
    const load = await runningLoad();
    const first = primary();
    await first.kill('SIGKILL');
    await cluster.member(await anotherPrimary(operator, first.name)).kill('SIGKILL');
    await load.more(50, { timeoutMs: 40_000, why: () => textsOf(operator) });
    await nothingLost(load);
  },
);

test(
  'a failover follows SIGTERM of the primary without waiting for the no-response timeout',
  LIMIT,
  async () => {
    const load = await runningLoad();
    const old = primary();
    const { length } = textsOf(operator);
    void old.kill('SIGTERM');
    await anotherPrimary(operator, old.name);
    assert.doesNotMatch(textsOf(operator).slice(length), /has not responded/);
    await nothingLost(load);
  },
);

test('recovers automatically after all members are killed at once', LIMIT, async () => {
  const load = await runningLoad();
  await Promise.all(cluster.members.map((member) => member.kill('SIGKILL')));
  await load.more(20, { timeoutMs: 40_000, why: () => textsOf(operator) });
  await nothingLost(load);
});

test(
  'does not fail over while a large transaction is slow to reach the replicas',
  LIMIT,
  async () => {
    const old = primary();
    const writer = await old.connect('operator', { port: 'normal' });
    await writer.query('CREATE TABLE holdfast.long (text LONGTEXT)');
    const over = AbortSignal.timeout(5000);
    const slowed = replicas(old).map((member) => slowDown(member, over));
    const committed = writer.query(`INSERT INTO holdfast.long WITH RECURSIVE numbers (n) AS
    (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 1000)
    SELECT REPEAT('x', 100000) FROM numbers`);
    // Check that the commit takes longer than the operator's timeout for stalled commits, or the
    // test would prove nothing.
    assert.equal(await Promise.race([committed, sleep(4000, 'pending')]), 'pending');
    await Promise.all([committed, ...slowed]);
    assert.equal(primary().name, old.name);
    await writer.query('DROP TABLE holdfast.long');
    writer.destroy();
    await waitUntilHealthy(operator);
  },
);

test(
  'if a replica receives a commit but never acknowledges it, the operator unblocks that commit even though no other client writes',
  LIMIT,
  async () => {
    const source = primary();
    const [away, left] = replicas();
    await operator.stop();
    await takeDown(cluster, away);
    await left.run("STOP REPLICA IO_THREAD FOR CHANNEL ''");
    await left.run('SET GLOBAL rpl_semi_sync_replica_enabled = OFF');
    await left.run("START REPLICA IO_THREAD FOR CHANNEL ''");
    const client = await clientOf(source);
    const hung = write(client, 'received-and-not-acknowledged');
    await waitFor(
      'the replica to have it',
      async () => (await rowsOn(left)).has('received-and-not-acknowledged'),
      STRICT,
    );
    // Lock the row that stores the epoch, as if the operator's own update of that row were waiting
    // for an acknowledgment. The operator must still unblock the client's commit, although it
    // cannot write that row.
    const other = await source.connect('operator');
    await other.query('BEGIN');
    await other.query('SELECT * FROM holdfast_operator.epoch FOR UPDATE');
    await left.kill('SIGKILL');
    replaceOperator();
    await hung;
    for (const connection of [client, other]) connection.destroy();
    assert.equal(primary().name, source.name);
    cluster.down.delete(away.name);
    await waitUntilHealthy(operator, 60_000);
  },
);

test('a failover releases the row locks of a partially received transaction', LIMIT, async () => {
  const old = primary();
  const writer = await old.connect('operator');
  await writer.query('CREATE TABLE holdfast.large (id INT PRIMARY KEY, n INT, text CHAR(200))');
  await writer.query('SET SESSION cte_max_recursion_depth = 50000');
  await writer.query(`INSERT INTO holdfast.large WITH RECURSIVE ids AS (
    SELECT 1 AS id UNION ALL SELECT id + 1 FROM ids WHERE id < 50000
  ) SELECT id, 0, REPEAT('x', 200) FROM ids`);
  const readers = await Promise.all(replicas(old).map((member) => member.connect('operator')));
  const allSay = async (sql: string): Promise<boolean> => {
    const all = await Promise.all(readers.map((reader) => reader.query(sql)));
    return all.every(([rows]) => Number((rows as { yes: number }[])[0]?.yes) === 1);
  };
  await waitFor(
    'the replicas to have all rows',
    () =>
      // Treat an error as "not yet", because the CREATE TABLE may not have replicated.
      allSay('SELECT COUNT(*) = 50000 AS yes FROM holdfast.large').catch(() => false),
    STRICT,
  );
  // The transaction is larger than the socket buffers. So it stays half sent while the replicas are
  // frozen, and half received once the primary is frozen instead.
  const followers = replicas(old);
  const observer = await old.connect('operator');
  await writer.query('BEGIN');
  for (const n of [3, 1]) await writer.query(`UPDATE holdfast.large SET n = ${n}`);
  await Promise.all(followers.map((member) => member.freeze()));
  void writer.query('COMMIT').catch(() => undefined);
  const isHalfSent = async () => {
    const [threads] = await observer.query(`SELECT 1 FROM performance_schema.processlist
      WHERE STATE = 'Sending binlog event to replica'
        OR (INFO = 'COMMIT' AND STATE LIKE 'Waiting for semi-sync ACK%')`);
    return threads.length === 3;
  };
  await waitFor('the primary to send the transaction', isHalfSent, STRICT);
  await old.freeze();
  await Promise.all(followers.map((member) => member.thaw()));
  const queueing = `SELECT QUEUEING_TRANSACTION <> '' AS yes
    FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''`;
  await waitFor('both replicas to have a part', () => allSay(queueing), STRICT);
  await old.kill('SIGKILL');
  for (const connection of [writer, observer, ...readers]) connection.destroy();
  await anotherPrimary(operator, old.name);
  const change = () =>
    primary().run(
      'SET SESSION innodb_lock_wait_timeout = 1',
      'UPDATE holdfast.large SET n = 2 WHERE id % 100 = 1',
    );
  await waitFor('all rows to be free', () => change().then(() => true), 60_000);
  assert.match(textsOf(operator), /rolling back a partially received transaction/);
});
