import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connectSql } from '../../drills/harness/sql.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { startPlainServer } from '../harness/stock-server.ts';
import { NO_TLS, Rig, startServers } from './fixtures/cutover-rig.ts';

/* Tests writes that could bypass the source's read-only fence or the locking of accounts. */

const [servers, replica] = await Promise.all([
  startServers(),
  startPlainServer({ options: [NO_TLS, '--server-id=3'] }),
]);
after(replica[Symbol.asyncDispose]);
const { source, cluster } = servers;
await replica.sql(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_SSL = 0,
  SOURCE_PORT = ${source.port}, SOURCE_USER = 'root', SOURCE_HEARTBEAT_PERIOD = 0.2; START REPLICA`);

const NAMED = { replicas: [{ host: '127.0.0.1', port: replica.port }] };
const IGNORED = { ignoreOtherReplicas: true };
const PROMOTED = /^The cluster accepts writes/;
const READ_ONLY = { errno: 3989 };

async function replicate(): Promise<void> {
  const [{ File, Position } = {}] = await source.sql('SHOW BINARY LOG STATUS');
  await replica.sql(
    `START REPLICA; DO SOURCE_POS_WAIT('${String(File)}', ${Number(Position)}, 60)`,
  );
}

async function assertReplicaIsFenced(name: string): Promise<string> {
  await using rig = await Rig.create(servers, name);
  await replicate();
  assert.match(await rig.request('check'), /warning: .*replicas: server_id 3\.\n.*--replicas/);
  await rig.follow();

  // Simulate an aborted cutover: the replica receives READ ONLY = 1, but disconnects before the
  // source sets READ ONLY = 0 again.
  const setFence = (value: number) =>
    source.sql(rig.databases.map((one) => `ALTER DATABASE ${one} READ ONLY = ${value}`).join(';'));
  await setFence(1);
  await replicate();
  await replica.sql('STOP REPLICA');
  await setFence(0);
  await waitFor('the disconnect', async () => (await source.sql('SHOW REPLICAS')).length === 0);
  assert.match(await rig.step('cutover'), /^failed: .*not checked: server_id 3\./);
  assert.match(await rig.step('cutover', NAMED), /^failed: The replica .* has not caught up/);

  const filter = (list: string) =>
    replica.sql(
      `STOP REPLICA; CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = (${list}); START REPLICA`,
    );
  await replicate();
  await filter(`${name}_b`);
  assert.match(await rig.step('cutover', NAMED), /aborted.*has not applied READ ONLY/);
  assert.equal(await rig.writable(), 'source source');
  await filter('');

  const summary = await rig.step('cutover', NAMED);
  assert.match(summary, PROMOTED);
  await assert.rejects(replica.sql(`DELETE FROM ${name}_b.t`), READ_ONLY);
  return summary;
}

async function assertWritesAreReported(name: string): Promise<void> {
  await using rig = await Rig.create(servers, name, true);
  const reported = async (step: 'verify' | 'finish') =>
    (await rig.step(step)).match(/^failed.*|(?<=changed )\S+ on the \w+|unreadable/g);
  // Create a scheduled event, so that the cutover runs an ALTER EVENT. Verification must not report
  // that statement as unverified DDL or as a direct write to the destination.
  await rig.write('source', `CREATE EVENT ${name}_a.e ON SCHEDULE AT '2037-01-01' DO DO 1`);
  await rig.follow();
  await rig.write('source', `CREATE VIEW ${name}_b.v AS SELECT id FROM ${name}_b.t`);
  await rig.write('source', `UPDATE ${name}_b.t SET n = 1`);
  await cluster.sql(`UPDATE ${name}_a.t SET n = 7`);
  await rig.write('source', `UPDATE ${name}_a.t SET n = 1`);
  assert.deepEqual(await reported('verify'), [`${name}_a.t on the cluster`]);
  for (const step of ['cutover', 'back', 'cutover'] as const) {
    assert.match(await rig.step(step, IGNORED), /^The \w+ accepts writes/);
    await rig.write(step === 'back' ? 'source' : 'cluster', `UPDATE ${name}_b.t SET n = n + 1`);
  }
  await source.sql(`UPDATE ${name}_a.t SET n = 7; DROP VIEW ${name}_b.v`);
  assert.deepEqual(await reported('finish'), [
    `${name}_a.t on the cluster`,
    `${name}_a.t on the source`,
    `${name}_b.v on the source`,
  ]);
}

test('a cutover fails if the READ ONLY change does not reach a replica of the source because of a disconnect, lag or a replication filter', async (t) =>
  t.diagnostic(await assertReplicaIsFenced('behind')));

test("verification reports a direct write to the migration's destination, even if replication has since overwritten the row", () =>
  assertWritesAreReported('stray'));

test('a cutover is refused if the source has become a replica, because replicated writes would bypass its read-only setting', async (t) => {
  await using rig = await Rig.create(servers, 'channel');
  await rig.follow();
  t.after(() => source.sql('RESET REPLICA ALL'));
  await source.sql(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${replica.port}`,
  );
  assert.match(await rig.step('cutover', IGNORED), /^failed: .*would pass the fence/);
});

test("if the source's address is redirected to a writable replica after a cutover, the migration makes that replica's databases read-only", async () => {
  await using rig = await Rig.create(servers, 'later');
  await rig.follow();
  await replicate();
  await replica.sql('STOP REPLICA');
  assert.match(await rig.step('cutover', IGNORED), PROMOTED);
  // Also revoke the global SELECT privilege, to mimic an account that was set up without --way-back
  // (reverse replication). Such an account cannot read the holdfast_follow database.
  await replica.sql('DELETE FROM later_b.t; REVOKE SELECT ON *.* FROM mover');
  try {
    rig.links.source.target = replica.port;
    const isFenced = () =>
      assert.rejects(replica.sql('DELETE FROM later_b.t'), READ_ONLY).then(() => true);
    await waitFor('the fence', isFenced, 30_000, 250);
    assert.match(await rig.step('finish'), /Warning: The source lost its fence/);
  } finally {
    await replica.sql('GRANT SELECT ON *.* TO mover');
  }
});

test("if the old server's address is redirected to the cluster after a cutover, the migration does not make the cluster read-only", async (t) => {
  await using rig = await Rig.create(servers, 'moved', true);
  await rig.follow();
  assert.match(await rig.step('cutover', IGNORED), PROMOTED);
  t.after(() => cluster.sql('DROP USER mover'));
  await cluster.sql("CREATE USER mover IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO mover");
  rig.links.source.cut();
  rig.links.source.target = cluster.port;
  const hasNoticed = () => /leads to this cluster/.test(rig.status?.waiting ?? '');
  await waitFor('the follower', () => hasNoticed() || Boolean(rig.status?.broken), 30_000);
  assert.equal(await rig.writable(), 'cluster cluster');
  assert.match(await rig.step('finish'), /is finished.\nWarning: .* is unreachable/);
  assert.equal(await rig.writable(), 'cluster cluster');
});

test("if the source fails over to its replica after a cutover, the migration kills the application's open sessions on that replica", async () => {
  await using rig = await Rig.create(servers, 'pooled', true);
  await rig.follow();
  await replicate();
  const account = { user: 'pooled', password: 'application', allowPublicKeyRetrieval: true };
  using pooled = await connectSql({ ...replica.login, ...account });
  assert.match(await rig.step('cutover', NAMED), PROMOTED);
  await rig.killFollower();
  await replicate();
  const write = () => pooled.query('DELETE FROM pooled_a.t WHERE id = 0');
  await write();
  rig.links.source.target = replica.port;
  await rig.startFollower();
  await waitFor('the disconnect', () => assert.rejects(write()).then(() => true), 30_000, 250);
});

test('a migration is refused if a proxy user, or a view or stored program in another database, could write to the migrated tables', async (t) => {
  await using rig = await Rig.create(servers, 'lent', true);
  const objects = `CREATE DATABASE other; USE other; CREATE TABLE t (id INT PRIMARY KEY);
    CREATE PROCEDURE direct() BEGIN DO 'it''s', '#'; DELETE FROM lent_a.t; END;
    CREATE PROCEDURE prepared() BEGIN PREPARE s /* any */ FROM @text; EXECUTE s; END;
    CREATE PROCEDURE invoked() SQL SECURITY INVOKER DELETE FROM lent_a.t;
    CREATE PROCEDURE harmless() DELETE FROM t;
    CREATE TRIGGER calling AFTER INSERT ON t FOR EACH ROW CALL invoked();
    CREATE EVENT nightly ON SCHEDULE AT '2037-01-01' DO DELETE FROM lent_a.t;`;
  const views = `CREATE VIEW updatable AS SELECT * FROM lent_a.t;
    CREATE VIEW total AS SELECT COUNT(*) FROM lent_a.t`;
  for (const { sql } of [source, cluster]) t.after(() => sql('DROP DATABASE IF EXISTS other'));
  for (const side of ['source', 'cluster'] as const) {
    await servers[side].sql(objects);
    await assert.rejects(rig.request('check'), new RegExp(`other.direct on the ${side}`));
    await servers[side].sql('DROP DATABASE other');
  }
  await rig.follow();
  await source.sql('CREATE USER deputy; GRANT PROXY ON lent TO deputy');
  assert.match(await rig.step('cutover', IGNORED), /^failed: .*`deputy`.* as a proxy user/);
  await source.sql('DROP USER deputy');
  for (const [{ sql }, step] of [
    [source, 'cutover'],
    [cluster, 'back'],
  ] as const) {
    await sql(objects + views);
    const refused = (await rig.step(step, IGNORED)).match(/(?<=other\.)\w+/g);
    assert.deepEqual(refused?.toSorted(), [
      'calling',
      'direct',
      'nightly',
      'prepared',
      'updatable',
    ]);
    await sql('DROP DATABASE other');
    assert.match(await rig.step(step, IGNORED), /^The \w+ accepts writes/);
  }
});

test('migrate check refuses a view that calls a data-modifying function, and a definer account that exists only on the cluster', async () => {
  await using rig = await Rig.create(servers, 'viewed', true);
  await cluster.sql('CREATE USER resident');
  await source.sql(`USE viewed_a; CREATE DEFINER = resident PROCEDURE orphan() DO 1;
    CREATE FUNCTION hit() RETURNS INT DETERMINISTIC BEGIN REPLACE /* one */ t VALUES (1, 1); RETURN 1; END;
    CREATE VIEW hits AS SELECT hit(); CREATE VIEW namesake AS SELECT n AS hit FROM t;
    SET sql_quote_show_create = OFF; CREATE VIEW unquoted AS SELECT hit() AS n; SET sql_quote_show_create = ON`);
  await source.sql('TABLE viewed_a.hits');
  assert.deepEqual(await source.sql('SELECT n FROM viewed_a.t'), [{ n: 1 }]);
  await assert.rejects(
    rig.request('check'),
    /^(?!.*namesake)(?=.*The view viewed_a.unquoted).*error: .*only on the cluster.*error: The view viewed_a.hits/s,
  );
});

test('migrate back kills an application session that is inside a procedure defined by root', async () => {
  await using rig = await Rig.create(servers, 'called', true);
  await source.sql("CREATE PROCEDURE called_a.p() DO GET_LOCK('gate', 300)");
  await rig.follow();
  assert.match(await rig.step('cutover', IGNORED), PROMOTED);

  using gate = await cluster.connect();
  await gate.query("DO GET_LOCK('gate', 0)");
  using pooled = await rig.logIn('cluster');
  const call = pooled.query('CALL called_a.p()').catch(() => undefined);
  const asRoot = `SELECT 1 FROM information_schema.processlist
    WHERE id = ${pooled.threadId} AND state = 'User lock' AND user = 'root'`;
  await waitFor('the call', async () => (await cluster.sql(asRoot)).length > 0);

  assert.match(await rig.step('back', IGNORED), /^The source accepts writes/);
  await rig.write('source', 'INSERT INTO called_a.t VALUES (2, 0)');
  await waitFor('the cluster to follow', async () => (await rig.ids('cluster')) === '1 2');
  await gate.query('DO RELEASE_ALL_LOCKS()');
  await call;
  await assert.rejects(pooled.query('INSERT INTO called_a.t VALUES (3, 0)'));
  assert.equal(await rig.ids('cluster'), '1 2');
});

test('migrate check does not report an application session as root just because the session runs a procedure defined by root', async () => {
  await using rig = await Rig.create(servers, 'calling', true);
  await source.sql("CREATE PROCEDURE calling_a.p() DO GET_LOCK('gate', 300)");
  using gate = await source.connect();
  await gate.query("DO GET_LOCK('gate', 0)");
  using application = await rig.logIn('source');
  const call = application.query('CALL calling_a.p()');
  const asRoot = `SELECT 1 FROM information_schema.processlist
    WHERE id = ${application.threadId} AND state = 'User lock' AND user = 'root'`;
  await waitFor('the call', async () => (await source.sql(asRoot)).length > 0);
  assert.doesNotMatch(await rig.request('check'), /A session uses/);

  await gate.query('USE calling_a');
  await assert.rejects(rig.request('check'), /A session uses the database calling_a as root/);
  await gate.query('DO RELEASE_ALL_LOCKS()');
  await call;
});

test('a migration refuses stored objects that are in a system schema and write to migrated tables', async (t) => {
  await using rig = await Rig.create(servers, 'purged', true);
  const drop = 'DROP EVENT IF EXISTS mysql.nightly; DROP PROCEDURE IF EXISTS sys.tidy';
  for (const side of ['source', 'cluster'] as const) {
    const { sql } = servers[side];
    t.after(() => sql(drop));
    await sql(`CREATE PROCEDURE sys.tidy() DELETE FROM purged_a.t;
      CREATE EVENT mysql.nightly ON SCHEDULE AT '2037-01-01' DO DELETE FROM purged_a.t`);
    await assert.rejects(
      rig.request('check'),
      new RegExp(`sys.tidy on the ${side}.*mysql.nightly on the ${side}`, 's'),
    );
    await sql(drop);
  }
  assert.doesNotMatch(await rig.request('check'), /could write/);
});

test('without GTIDs on the source, a migration still detects writable replicas of the source and direct writes to the destination', async (t) => {
  await replicate();
  for (const mode of ['ON_PERMISSIVE', 'OFF_PERMISSIVE', 'OFF'])
    for (const { sql } of [source, replica]) await sql(`SET GLOBAL gtid_mode = ${mode}`);
  t.diagnostic(await assertReplicaIsFenced('by_offset'));
  await assertWritesAreReported('anonymous');
});
