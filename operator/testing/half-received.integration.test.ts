import assert from 'node:assert/strict';
import { connect, createServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { freePorts } from '../../drills/harness/ports.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import {
  startCluster,
  takeDown,
  textsOf,
  waitUntilHealthy,
} from '../../testing/harness/cluster.ts';
import { promote } from '../../testing/harness/promote.ts';
import {
  follow,
  openReplication,
  value,
  untilCommitHangs,
} from '../../testing/harness/replication.ts';
import type { TestMember } from '../../testing/harness/servers.ts';

const LIMIT = { timeout: 120_000 };
const IS_HALF = `SELECT QUEUEING_TRANSACTION <> ''
  FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''`;
const NOTE = "SELECT MAX(note) FROM letter WHERE text = 'shared'";

type Three<T> = readonly [T, T, T];

async function start(t: TestContext) {
  const cluster = await startCluster();
  t.after(() => cluster.stop());
  return { cluster, members: cluster.members as Three<TestMember> };
}

const open = (member: TestMember): Promise<Connection> =>
  member.connect('operator', { database: 'holdfast' });

/**
 * Starts a proxy that responds after 100 ms, and stops forwarding when it sees the text `silentAt`.
 * Returns its port.
 */
async function badLink({ host, port }: TestMember, silentAt: string): Promise<number> {
  const [own = 0] = await freePorts(1);
  createServer((client) => {
    const server = connect(port, host);
    for (const socket of [client, server]) socket.on('error', () => undefined);
    client.pipe(server);
    const pass = (chunk: Buffer): void => {
      const at = chunk.indexOf(silentAt);
      client.write(at < 0 ? chunk : chunk.subarray(0, at));
      if (at >= 0) server.pause();
    };
    setTimeout(() => server.on('data', pass), 100);
  })
    .listen(own, host)
    .unref();
  return own;
}

async function createTable([primary, ...replicas]: Three<TestMember>): Promise<void> {
  const sql = 'CREATE TABLE letter (text CHAR(20) PRIMARY KEY, note CHAR(20))';
  await (await open(primary)).query(sql);
  for (const replica of await Promise.all(replicas.map(open))) {
    await waitFor(
      'the table',
      () => replica.query('TABLE letter').then(Boolean, () => false),
      STRICT,
    );
  }
}

/** Commits a row. The second member receives only the bytes before the text `upTo`. */
async function sendPart([primary, member]: Three<TestMember>, upTo: string): Promise<void> {
  const writer = await open(primary);
  const replica = await open(member);
  await follow(replica, { host: primary.host, port: await badLink(primary, upTo) });
  await replica.query('STOP REPLICA SQL_THREAD');
  void writer.query("INSERT INTO letter (text) VALUES ('sent')").catch(() => undefined);
  await waitFor('the first part', async () => (await value(replica, IS_HALF)) === 1, STRICT);
}

/**
 * Restarts a member cleanly, with SIGTERM, so that it keeps a partially received transaction. MySQL
 * 9.7.4 keeps such a transaction only after a clean shutdown, and only if nothing beyond the
 * transaction's GTID was received.
 */
async function restart(member: TestMember): Promise<void> {
  await member.kill('SIGTERM');
  await waitFor('its start', () => open(member).then(Boolean, () => false), STRICT);
}

for (const { title, upTo, meanwhile } of [
  { title: 'that ends before its first row', upTo: 'letter', meanwhile: undefined },
  { title: 'that it received before a restart', upTo: 'BEGIN', meanwhile: restart },
]) {
  test(`a new primary rolls back a partially received transaction ${title}`, LIMIT, async (t) => {
    const { cluster, members } = await start(t);
    const [old, next, other] = members;
    await openReplication(members);
    await createTable(members);
    await (await open(other)).query('STOP REPLICA IO_THREAD');
    await sendPart(members, upTo);
    await takeDown(cluster, old);
    await meanwhile?.(next);
    const { name, host, adminPort } = other;
    await promote(next, [{ name, host, adminPort, port: await badLink(other, 'never sent') }], 2);
    const primary = await open(next);
    const stopped = primary.query('STOP REPLICA').then(() => 'stopped');
    assert.equal(await Promise.race([stopped, sleep(10_000, 'hangs', { ref: false })]), 'stopped');
  });
}

test(
  'a new primary admits no client while it still applies a partially received transaction',
  LIMIT,
  async (t) => {
    const { cluster, members } = await start(t);
    const [old, next, other] = members;
    await openReplication(members);
    await createTable(members);
    await other.run('STOP REPLICA IO_THREAD');
    const replica = await open(next);
    await follow(replica, { host: old.host, port: await badLink(old, 'never sent') });
    const writer = await open(old);
    await writer.query("SET SESSION binlog_format = 'STATEMENT'");
    await writer.beginTransaction();
    // This statement takes 4 s on a replica, like the rows of a large transaction.
    await writer.query(
      "INSERT INTO letter VALUES ('slow', SLEEP(IF(@@global.server_id = 1, 0, 4)))",
    );
    await writer.query("INSERT INTO letter (text) VALUES ('contested')");
    await writer.query("INSERT INTO letter (text) VALUES ('never sent')");
    void writer.commit().catch(() => undefined);
    await waitFor('the first part', async () => (await value(replica, IS_HALF)) === 1, STRICT);
    await takeDown(cluster, old);
    await promote(next, [other], 2);
    const busy = `SELECT COUNT(*) FROM performance_schema.replication_applier_status_by_worker
    WHERE CHANNEL_NAME = '' AND (APPLYING_TRANSACTION <> '' OR LAST_ERROR_NUMBER > 0)`;
    const primary = await open(next);
    assert.equal(await value(primary, busy), 0);
    await primary.query("INSERT INTO letter (text) VALUES ('contested')");
    assert.equal(await value(primary, 'SELECT GROUP_CONCAT(text) FROM letter'), 'contested');
  },
);

/**
 * Checks that an errant replica with a partially received transaction is re-seeded without waiting
 * for STOP REPLICA to time out.
 */
async function reseedsWithPart(t: TestContext, upTo: string, meanwhile: typeof restart) {
  const { cluster, members } = await start(t);
  const first = cluster.operate();
  assert.equal(await waitUntilHealthy(first), 'mysql-0');
  await first.stop();
  await createTable(members);
  const replica = await open(members[1]);
  await replica.query('SET GLOBAL super_read_only = OFF');
  await replica.query("INSERT INTO letter (text) VALUES ('errant')");
  await replica.query('SET GLOBAL super_read_only = ON');
  await sendPart(members, upTo);
  await meanwhile(members[1]);

  const operator = cluster.operate();
  // STOP REPLICA hangs for 60 seconds on an incomplete transaction. This timeout is shorter, so
  // that such a hang fails the test.
  await waitUntilHealthy(operator, 55_000);
  assert.match(textsOf(operator), /mysql-1 was re-seeded/);
  const rows = 'SELECT GROUP_CONCAT(text ORDER BY text) FROM letter';
  assert.equal(await value(await open(members[1]), rows), 'sent');
}

test('re-seeds a replica that has an errant row and a partially received transaction', LIMIT, (t) =>
  reseedsWithPart(t, 'BEGIN', restart),
);

test(
  'a replica is re-seeded promptly even if its applier thread is stuck in a partially received transaction',
  LIMIT,
  (t) =>
    reseedsWithPart(t, 'sent', (member) => member.run("START REPLICA SQL_THREAD FOR CHANNEL ''")),
);

/**
 * Leaves an unacknowledged update on the first member. The second member then becomes the primary,
 * and acknowledges a newer update of the same row. No operator runs afterward.
 */
async function deposeWithHungUpdate(t: TestContext, followers: readonly (0 | 2)[]) {
  const { cluster, members } = await start(t);
  const operator = cluster.operate();
  assert.equal(await waitUntilHealthy(operator), 'mysql-0');
  await operator.stop();
  await createTable(members);
  const [first, second, third] = members;
  const deposed = await open(first);
  await deposed.query("INSERT INTO letter VALUES ('shared', 'original')");
  for (const replica of [second, third]) {
    await waitFor('the row', async () => (await noteOn(replica)) === 'original', STRICT);
    await (await open(replica)).query('STOP REPLICA IO_THREAD');
  }
  void deposed.query("UPDATE letter SET note = 'hung'").catch(() => undefined);
  await untilCommitHangs(await open(first));
  await promote(
    second,
    followers.map((index) => members[index]),
    2,
  );
  await (await open(second)).query("UPDATE letter SET note = 'acknowledged'");
  for (const index of followers) {
    await waitFor(
      'the update',
      async () => (await noteOn(members[index])) === 'acknowledged',
      STRICT,
    );
  }
  return { cluster, members };
}

async function noteOn(member: TestMember): Promise<string | null> {
  const connection = await open(member);
  return value<string | null>(connection, NOTE).finally(() => connection.destroy());
}

test(
  "rolling back a partially received transaction during a promotion does not let an old primary's unacknowledged update overwrite an acknowledged one",
  LIMIT,
  async (t) => {
    const {
      cluster,
      members: [first, second, third],
    } = await deposeWithHungUpdate(t, [2]);
    await sendPart([second, third, first], 'letter');
    await takeDown(cluster, second);
    await promote(third, [first], 3);
    assert.equal(await noteOn(third), 'acknowledged');
  },
);

test(
  'an old primary that rejoined with an unacknowledged commit is not elected in the next failover',
  LIMIT,
  async (t) => {
    const { cluster, members } = await deposeWithHungUpdate(t, [0, 2]);
    await takeDown(cluster, members[1]);
    const operator = cluster.operate();
    await waitFor('a new primary', () => textsOf(operator).includes(' now accepts writes'), STRICT);
    cluster.down.delete('mysql-1');
    await waitUntilHealthy(operator, 60_000);
    for (const member of members) assert.equal(await noteOn(member), 'acknowledged', member.name);
  },
);
