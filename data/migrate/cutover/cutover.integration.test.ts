import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../../drills/harness/wait.ts';
import { Rig, startServers } from '../../../testing/migration/fixtures/cutover-rig.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { ABORTED, LAST_FENCE, UNLOCK } from './testing/patterns.ts';

const servers = await startServers();
const { source, cluster } = servers;

test("a migration's cutover fails if the copy differs from the source or an open transaction blocks it; a later cutover succeeds and can be reversed", async (t) => {
  await using rig = await Rig.create(servers, 'shop', true);
  await rig.follow();

  await cluster.sql('UPDATE shop_b.t SET n = 7');
  assert.match(await rig.step('cutover'), /^failed: .* differ.*\n {2}rows of table `shop_b`.`t`\n/);
  assert.equal(await rig.writable(), 'source source');
  await cluster.sql('UPDATE shop_b.t SET n = 0');

  using reader = await rig.logIn('source');
  await reader.query('BEGIN');
  await reader.query('SELECT * FROM shop_b.t');
  assert.match(
    await rig.step('cutover'),
    new RegExp(`aborted.*connection ${reader.threadId} \\(shop@`),
  );
  assert.equal(await rig.writable(), 'source source');
  await reader.query('COMMIT');

  const summary = await rig.step('cutover');
  t.diagnostic(summary);
  assert.match(summary, /^The cluster accepts writes.* ms\.$/);
  assert.equal(await rig.writable(), 'cluster cluster');
  await rig.write('cluster', 'INSERT INTO shop_a.t VALUES (2, 0)');
  assert.match(await rig.step('cancel'), /^failed: .*only copy/);

  assert.match(await rig.step('back'), /^The source accepts writes.* ms\.$/);
  assert.equal(await rig.writable(), 'source source');
  assert.equal(await rig.ids('source'), '1 2');

  assert.match(await rig.step('cancel'), /is dropped/);
  assert.deepEqual(await cluster.sql("SHOW DATABASES LIKE 'shop%'"), []);
  assert.deepEqual(await source.sql("SHOW DATABASES LIKE 'holdfast%'"), []);
  assert.deepEqual((await rig.logins.read()).value, {});
});

test("the source server stays writable if a killed reconciler's READ ONLY statement arrives after the cutover was aborted", async () => {
  await using rig = await Rig.create(servers, 'queued');
  await rig.follow();
  const fencing = rig.links.source.hold(LAST_FENCE);
  const result = rig.step('cutover');
  const { release } = await fencing;
  await rig.killReconciler();
  assert.equal(await rig.writable(), 'source');
  rig.startReconciler();
  assert.match(await result, ABORTED);
  await release();
  assert.equal(await rig.writable(), 'source source');
});

test('a cutover that has recorded its decision to switch completes even if the source server then becomes unreachable', async () => {
  await using rig = await Rig.create(servers, 'decided', true);
  await rig.follow();
  const opening = rig.links.reconciler.hold(UNLOCK);
  const result = rig.step('cutover');
  await opening;
  await rig.killReconciler();
  rig.links.source.cut();
  rig.startReconciler();
  assert.match(await result, /^The cluster accepts writes.*\nWarning: Retiring/);
  assert.equal(await rig.writable(), 'cluster cluster');
  await rig.write('cluster', 'INSERT INTO decided_a.t VALUES (2, 0)');
  rig.links.source.target = source.port;
  await waitFor('the way back', async () => (await rig.ids('source')) === '1 2', 60_000, 250);
});

test('a cutover aborts at its maximum pause, and carries over an account change during the pause', async () => {
  await using rig = await Rig.create(servers, 'paused');
  await rig.follow();
  async function cutOver(maxPauseMs, duringPause) {
    const fencing = rig.links.source.hold(LAST_FENCE);
    const result = rig.step('cutover', { maxPauseMs });
    const { release } = await fencing;
    await duringPause();
    await release();
    return result;
  }
  assert.match(
    await cutOver(100, () => sleep(150)),
    /aborted.* exceeded 0.1 s .* the fence.*--max-pause/,
  );
  assert.equal(await rig.writable(), 'source source');
  const revoke = () => source.sql('REVOKE DELETE ON paused_b.* FROM paused');
  assert.match(await cutOver(60_000, revoke), /^The cluster accepts writes/);
  assert.equal(await rig.writable(), 'cluster');
});

slowTest(
  'migrate check and a refused migrate start leave nothing on either server and store no login',
  {},
  async () => {
    await using rig = await Rig.create(servers, 'refused');
    const history = () =>
      Promise.all([
        source.sql('SELECT @@gtid_executed'),
        cluster.sql('SHOW DATABASES; SELECT user, host FROM mysql.user'),
      ]);
    assert.match(await rig.request('check'), /^GRANT /m);
    assert.deepEqual(await cluster.sql("SHOW DATABASES LIKE 'holdfast%'"), []);
    await cluster.sql('CREATE DATABASE refused_b');
    const before = await history();
    await assert.rejects(rig.request('start', 'wrong'), { code: 'MIGRATION_REFUSED' });
    await assert.rejects(rig.request('start'), /error: .*refused_b/);
    assert.deepEqual(await history(), before);
    assert.deepEqual((await rig.logins.read()).value, {});
  },
);

slowTest(
  'repeating migrate start replaces the stored source password and restarts replication that an error has stopped',
  {},
  async (t) => {
    await using rig = await Rig.create(servers, 'again');
    const password = async () => (await rig.logins.read()).value.assignment?.login.password;
    await rig.follow();
    await cluster.sql('INSERT INTO again_a.t VALUES (2, 0)');
    await rig.write('source', 'INSERT INTO again_a.t VALUES (2, 0), (3, 0)');
    await waitFor('the follower to stop', () => Boolean(rig.status?.broken));
    assert.match(await rig.step('cutover'), /^failed: The migration has stopped/);
    await assert.rejects(rig.request('start', 'wrong'), /keeps its login/);
    assert.equal(await password(), 'secret');

    await cluster.sql('DELETE FROM again_a.t WHERE id = 2');
    await source.sql("ALTER USER mover IDENTIFIED BY 'changed' RETAIN CURRENT PASSWORD");
    t.after(() => source.sql("ALTER USER mover IDENTIFIED BY 'secret'"));
    assert.match(await rig.request('start', 'changed'), /^Retrying/);
    assert.equal(await password(), 'changed');
    await waitFor('the rows', async () => (await rig.ids('cluster')) === '1 2 3');
  },
);

slowTest(
  'a cutover fails while replication lag stays high, and migrate cancel keeps the copied data if the source is unreachable',
  {},
  async () => {
    await using rig = await Rig.create(servers, 'lost');
    await rig.follow();
    await rig.killFollower();
    await rig.write('source', 'INSERT INTO lost_a.t VALUES (2, 0)');
    assert.match(await rig.step('cutover'), /^failed: The follower has not caught up/);
    rig.links.source.cut();
    assert.match(await rig.step('cancel'), /canceled.\nThe cluster keeps its copy/);
    assert.equal(await rig.ids('cluster'), '1');
    assert.equal(await rig.writable(), 'source source');
    assert.deepEqual((await rig.logins.read()).value, {});
  },
);

slowTest(
  "migrate finish makes the source's databases read-only and deletes the stored source login",
  {},
  async () => {
    await using rig = await Rig.create(servers, 'ended', true);
    await rig.follow();
    assert.match(await rig.step('finish'), /^failed: Cannot finish/);
    for (const step of ['cutover', 'back', 'cutover', 'cutover'] as const)
      assert.match(await rig.step(step), /^The \w+ accepts writes/);
    assert.match(await rig.step('finish'), /^The migration is finished/);
    await assert.rejects(source.sql('DELETE FROM ended_b.t'), { errno: 3989 });
    assert.equal(await rig.writable(), 'cluster cluster');
    assert.deepEqual((await rig.logins.read()).value, {});
  },
);

slowTest(
  'going back unlocks the application and a newly declared administrator, and lists what stays locked',
  {},
  async () => {
    const DECLARED = `ATTRIBUTE '{"holdfast": "administrator"}'`;
    const twin = `CREATE USER twin IDENTIFIED BY 'own' ${DECLARED}; GRANT ALL ON twin_a.* TO twin`;
    await using rig = await Rig.create(servers, 'twin', true);
    await source.sql(`RENAME USER twin TO twin@localhost; ${twin};
      CREATE USER deputy, former; GRANT ALL ON twin_a.* TO deputy, former`);
    await assert.rejects(rig.request('check'), /`twin`@`localhost` has the user name of/);
    await source.sql('DROP USER twin');
    await rig.follow();
    assert.match(await rig.step('cutover'), /^The cluster accepts writes/);

    await source.sql(`${twin}; ALTER USER deputy ${DECLARED}`);
    const administrator = await source.sql('SHOW CREATE USER twin');
    await rig.write('cluster', 'CREATE VIEW twin_a.v AS SELECT 1');
    await cluster.sql("DROP USER former; ALTER USER twin IDENTIFIED BY 'application'");
    const plan = await rig.step('verify', { preview: 'back' });
    assert.match(await rig.step('back'), /^The source accepts writes/);
    assert.equal(await rig.writable(), 'source source');
    assert.deepEqual(await source.sql('SHOW CREATE USER twin'), administrator);
    assert.match(JSON.stringify(await source.sql('SHOW CREATE USER deputy')), /ACCOUNT UNLOCK/);
    assert.match(plan, /stay locked on the source.*: `former`@`%`$/);
  },
);

test('the check reports privileges on system databases, which are not copied', async () => {
  await using rig = await Rig.create(servers, 'zones');
  await source.sql('GRANT SELECT ON mysql.time_zone_name TO zones');
  assert.match(await rig.request('check'), /`zones`@`%` loses .*`mysql`.`time_zone_name`/);
  await source.sql('REVOKE SELECT ON mysql.time_zone_name FROM zones');
  assert.doesNotMatch(await rig.request('check'), /loses/);
});
