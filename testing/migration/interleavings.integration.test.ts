import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applierOn } from '../../data/migrate/access/applier.ts';
import { follow } from '../../data/migrate/apply/follow.ts';
import {
  ABORTED,
  APPLY,
  DECISION,
  FENCE,
  LAST_FENCE,
  PROMOTED,
  UNLOCK,
} from '../../data/migrate/cutover/testing/patterns.ts';
import { sourceServer } from '../../data/migrate/server.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { startPlainServer } from '../harness/stock-server.ts';
import { Rig, NO_TLS, startServers } from './fixtures/cutover-rig.ts';

const servers = await startServers();
const { source, cluster } = servers;

for (const [name, change, inFlight] of [
  ['dml', 'DELETE FROM dml_a.t', "BINLOG '"],
  ['ddl', 'TRUNCATE TABLE ddl_a.t', 'TRUNCATE'],
] as const) {
  test(`a migration process that froze while applying ${name} changes no data when it resumes after the cutover`, async (t) => {
    await using rig = await Rig.create(servers, name);
    await rig.follow();
    const { databases } = rig;
    const destination = await applierOn(rig.cluster, databases, t.signal);

    // Freeze the follower (the process that applies the source's changes) in the middle of a
    // change, while it holds the apply lock.
    const frozen = rig.links.follower.hold(inFlight);
    await rig.write('source', change);
    const { release } = await frozen;
    await rig.killFollower();
    await rig.startFollower();
    assert.match(await rig.step('cutover'), PROMOTED);
    await rig.write('cluster', `INSERT INTO ${name}_a.t VALUES (2, 0)`);
    await release();
    assert.equal(await rig.ids('cluster'), '2');

    // Simulate a second migration process (follower) that does not know about the cutover. The
    // source has since received unrelated writes, which that process must not apply to the cluster.
    await rig.killFollower();
    await source.sql(
      `ALTER DATABASE ${name}_a READ ONLY = 0; ${change}; INSERT INTO ${name}_a.t VALUES (3, 0)`,
    );
    const direction = { origin: sourceServer(rig.login), destination, databases };
    await new Promise<void>((resolve, reject) => {
      const onLag = (seconds: number): void => (seconds === 0 ? resolve() : undefined);
      follow(direction, { signal: t.signal, onLag }).then(resolve, reject);
    });
    assert.equal(await rig.ids('cluster'), '2');
  });
}

test('a cutover aborts if DDL runs on the source after the verification but before the source becomes read-only', async () => {
  await using rig = await Rig.create(servers, 'unchecked');
  await rig.follow();
  const fence = rig.links.source.hold(FENCE);
  const result = rig.step('cutover');
  const { release } = await fence;
  await rig.write('source', 'ALTER TABLE unchecked_a.t ADD ts TIMESTAMP, ADD KEY i ((DATE(ts)))');
  await release();
  assert.match(await result, /aborted.*DDL has run since the verification/s);
  assert.equal(await rig.writable(), 'source source');
  await rig.write('source', 'DROP INDEX i ON unchecked_a.t');
  assert.match(await rig.step('cutover'), PROMOTED);
});

test("if a cutover times out while its commit waits for a replica's acknowledgment, the cutover later completes automatically", async () => {
  await using rig = await Rig.create(servers, 'hung');
  await rig.follow();
  await rig.killReconciler();
  rig.startReconciler(2000);
  await cluster.sql(`INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so';
    SET GLOBAL rpl_semi_sync_source_timeout = 3600000`);
  const decision = rig.links.reconciler.hold(DECISION);
  const result = rig.step('cutover');
  const { release } = await decision;
  try {
    await cluster.sql('SET GLOBAL rpl_semi_sync_source_enabled = ON');
    void release();
    assert.match(await result, /^failed: /);
    assert.equal(await rig.writable(), '');
  } finally {
    await cluster.sql('SET GLOBAL rpl_semi_sync_source_enabled = OFF');
  }
  await waitFor(
    'the recovery',
    async () => (await rig.writable()) === 'cluster cluster',
    60_000,
    250,
  );
});

test('a delayed statement that commits a cutover has no effect once the cutover has been aborted', async () => {
  await using rig = await Rig.create(servers, 'delayed_decision');
  await rig.follow();
  const decision = rig.links.reconciler.hold(DECISION);
  assert.match(await rig.step('cutover'), ABORTED);
  await (await decision).release();
  assert.match(await rig.step('verify'), /^All tables are equal/);
  assert.equal(await rig.writable(), 'source source');
});

test('a cutover waits for its own READ ONLY statement to replicate, and is not misled by the READ ONLY statement of an earlier, aborted cutover', async () => {
  await using rig = await Rig.create(servers, 'marker');
  await rig.follow();
  for (const id of [2, 3]) {
    const fencing = rig.links.source.hold(FENCE);
    const result = rig.step('cutover');
    const fence = await fencing;
    const applying = rig.links.follower.hold(APPLY);
    await rig.write('source', `INSERT INTO marker_a.t VALUES (${id}, 0)`);
    const apply = await applying;
    await fence.release();
    assert.match(await result, /aborted.*exceeded 5 s .* to catch up/);
    await apply.release();
    assert.equal(await rig.writable(), 'source source');
  }
  assert.match(await rig.step('cutover'), PROMOTED);
  assert.equal(await rig.ids('cluster'), '1 2 3');
  assert.equal(await rig.writable(), 'cluster cluster');
});

test('the source server stays read-only after a cutover, even if a delayed READ ONLY = 0 arrives from an earlier, aborted cutover', async () => {
  await using rig = await Rig.create(servers, 'sleeper');
  await rig.follow();
  using reader = await rig.logIn('source');
  await reader.query('LOCK TABLES sleeper_b.t READ');
  const unfencing = rig.links.source.hold('READ ONLY = 0');
  const result = rig.step('cutover');
  const { release } = await unfencing;
  await reader.query('UNLOCK TABLES');
  await rig.killReconciler();
  rig.startReconciler();
  assert.match(await result, ABORTED);
  assert.match(await rig.step('cutover'), PROMOTED);
  await release();
  assert.equal(await rig.writable(), 'cluster cluster');
});

test('if the reconciler dies during a cutover, its successor makes the source writable again even while the cluster is unreachable', async () => {
  await using rig = await Rig.create(servers, 'down');
  await rig.follow();
  const fencing = rig.links.source.hold(LAST_FENCE);
  const result = rig.step('cutover');
  const { release } = await fencing;
  await rig.killReconciler();
  await release();
  rig.links.reconciler.cut();
  assert.equal(await rig.writable(), '');
  rig.startReconciler(2000);
  assert.match(await result, ABORTED);
  assert.equal(await rig.writable(), 'source source');
});

test('an interrupted `migrate back` completes if the decision to return to the source server was already stored, and aborts otherwise', async () => {
  await using rig = await Rig.create(servers, 'back', true);
  await rig.follow();
  assert.match(await rig.step('cutover'), PROMOTED);
  await rig.write('cluster', 'INSERT INTO back_a.t VALUES (2, 0)');
  for (const [link, statement, expected] of [
    [rig.links.reconciler, DECISION, 'cluster cluster'],
    [rig.links.source, UNLOCK, 'source source'],
  ] as const) {
    const held = link.hold(statement);
    const result = rig.step('back');
    await held;
    await rig.killReconciler();
    assert.equal(await rig.writable(), '');
    rig.startReconciler();
    await result;
    assert.equal(await rig.writable(), expected);
  }
  assert.equal(await rig.ids('source'), '1 2');
});

test("a failover of the migration's source server aborts an uncommitted cutover; if the cutover is committed, the new source server is made read-only", async () => {
  await using replica = await startPlainServer({ options: [NO_TLS, '--server-id=3'] });
  await using rig = await Rig.create(servers, 'failover');
  await replica.sql(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_SSL = 0,
    SOURCE_PORT = ${source.port}, SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1; START REPLICA`);
  await rig.follow();
  await waitFor('the replica', async () => (await replica.sql('TABLE failover_b.t')).length === 1);
  await replica.sql('STOP REPLICA');

  const deciding = rig.links.reconciler.hold(`${APPLY}, 1)`);
  const first = rig.step('cutover', { ignoreOtherReplicas: true });
  const held = await deciding;
  await rig.killFollower();
  rig.links.source.target = replica.port;
  await held.release();
  assert.match(await first, /aborted.*failed over/);
  assert.equal(await rig.writable(), 'source source');

  rig.links.source.target = source.port;
  await rig.startFollower();
  const opening = rig.links.reconciler.hold(UNLOCK);
  const second = rig.step('cutover', { ignoreOtherReplicas: true });
  const { release } = await opening;
  rig.links.source.target = replica.port;
  await release();
  assert.match(await second, /Warning: The source lost its fence/);
  await assert.rejects(replica.sql('DELETE FROM failover_a.t'), { errno: 3989 });
});
