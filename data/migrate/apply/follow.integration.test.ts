import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { waitFor } from '../../../drills/harness/wait.ts';
import { startPlainServer } from '../../../testing/harness/stock-server.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { APPLY_LOCK, CURSOR, VERIFY_LOCK } from '../cursor.ts';
import { link } from './testing/link.ts';
import { numbers, rowCases } from './testing/row-cases.ts';
import { untilApplied } from './wait-for-position.ts';

const [origin, destination] = await Promise.all([
  startPlainServer({ options: ['--plugin-load-add=semisync_source.so'] }),
  startPlainServer({ options: ['--loose-innodb-native-foreign-keys=ON'] }),
]);
after(() => Promise.all([origin, destination].map((server) => server[Symbol.asyncDispose]())));

const OTHER_SERVER = '11111111-1111-1111-1111-111111111111';
const insert = (...ids: number[]): string =>
  ids.map((id) => `INSERT INTO app.t VALUES (${id}, 0)`).join(';');
const untilSessions = (server: typeof origin, state: string, count = 1) =>
  waitFor(
    state,
    async () =>
      (await server.sql(`SELECT 1 FROM performance_schema.processlist WHERE state LIKE '${state}'`))
        .length === count,
  );

test('replication applies row changes from a source that has the default MySQL settings', (t) =>
  rowCases(t, origin, destination));
slowTest(
  'replication applies row changes to a destination that has the default MySQL settings',
  {},
  (t) => rowCases(t, destination, origin),
);

test('replication batches a backlog of 500 transactions into fewer than 50 commits, and can restart from a position that has a tagged GTID', async () => {
  using pair = await link(origin, destination);
  const commits = async () => (await CURSOR.read(pair.session))?.sequence ?? NaN;
  const before = await commits();
  await pair.apply(
    `${insert(1)}; SET gtid_next = 'AUTOMATIC:tag'; ${'UPDATE t SET n = n + 1;'.repeat(500)}`,
  );
  assert.ok((await commits()) - before < 50);
  await pair.apply(insert(2));
  await pair.assertEqual('TABLE app.t');
});

test('replication pauses exactly at the position that a data verification requests, and ends when the stored replication position is deleted', async () => {
  using pair = await link(origin, destination);
  const position = await pair.position();
  await origin.sql(insert(1, 2));
  const stopAt = await pair.position();
  await origin.sql(insert(3));
  await pair.session.query(`DO GET_LOCK(${VERIFY_LOCK}, 10)`);
  await CURSOR.reset(pair.session, { position, stopAt });
  await using follower = pair.start();
  await untilApplied(pair.session, stopAt, pair.signal);
  await waitFor('the lag to grow', () => follower.lags.filter((lag) => lag > 0).length > 2);
  assert.equal(await pair.ids(), '1,2');
  await pair.session.query(`DO RELEASE_LOCK(${VERIFY_LOCK})`);
  await waitFor('no lag', () => follower.lags.at(-1) === 0);
  assert.equal(await pair.ids(), '1,2,3');
  await CURSOR.reset(pair.session, undefined);
  await follower.ended;
});

test('a migration reports replication lag even if a table lock on the destination blocks the very first transaction', async () => {
  using pair = await link(origin, destination);
  await pair.session.query('LOCK TABLES app.t READ');
  await origin.sql(insert(1));
  const { lags } = pair.start();
  await waitFor('a lag', () => lags.some((lag) => lag > 0));
});

test('a transaction is applied only once when two replication processes run concurrently', async () => {
  using pair = await link(origin, destination, 'ALTER TABLE t DROP PRIMARY KEY');
  await pair.session.query(`DO GET_LOCK(${APPLY_LOCK}, 10)`);
  await origin.sql(insert(1));
  const followers = [pair.start(), pair.start()];
  await untilSessions(destination, 'User lock', 2);
  await pair.session.query(`DO RELEASE_LOCK(${APPLY_LOCK})`);
  await assert.rejects(
    Promise.race(followers.map(({ ended }) => ended)),
    /Unavailable: Another follower/,
  );
  assert.equal(await pair.ids(), '1');
});

test('replication stops with an error when a failover of the source has lost a transaction that was already applied', async () => {
  await origin.sql('RESET BINARY LOGS AND GTIDS');
  using pair = await link(origin, destination);
  await pair.apply(
    `SET gtid_next = '${OTHER_SERVER}:1'; ${insert(1)}; SET gtid_next = AUTOMATIC; ${insert(2)}`,
  );
  await origin.sql(`SET @kept = GTID_SUBTRACT(@@gtid_executed, '${OTHER_SERVER}:1');
    RESET BINARY LOGS AND GTIDS; SET GLOBAL gtid_purged = @kept`);
  await assert.rejects(pair.apply(insert(3)), /Broken: .*already applied \(1{8}-.*:1\)/);
  assert.equal(await pair.ids(), '1,2');
});

test('replication stops with an error when the source gives an already applied GTID to a different transaction', async () => {
  using pair = await link(origin, destination);
  const [kept] = await origin.sql<{ gtids: string }>('SELECT @@gtid_executed AS gtids');
  await pair.apply(insert(1));
  await origin.sql(`RESET BINARY LOGS AND GTIDS; SET GLOBAL gtid_purged = '${kept?.gtids}'`);
  await assert.rejects(pair.apply(insert(2, 3)), /Broken: .*is now another transaction/);
});

test('replication stops with an error when the source has purged binary logs that are not applied yet', async () => {
  using pair = await link(origin, destination);
  const purge =
    'SET @all = @@gtid_executed; RESET BINARY LOGS AND GTIDS; SET GLOBAL gtid_purged = @all';
  await assert.rejects(
    pair.apply(`${insert(1)}; ${purge}`),
    /Broken: .*binlog_expire_logs_seconds/,
  );
});

test('a migration does not replicate a commit that no semisync replica has acknowledged, even after a demotion of the primary lets the commit finish', async (t) => {
  using pair = await link(origin, destination);
  t.after(() =>
    origin.sql('SET GLOBAL rpl_semi_sync_source_enabled = OFF, GLOBAL offline_mode = OFF'),
  );
  await origin.sql(
    'SET GLOBAL rpl_semi_sync_source_timeout = 1000000, GLOBAL rpl_semi_sync_source_enabled = ON',
  );
  const hung = origin.sql(insert(1));
  await assert.rejects(pair.start().ended, /Unavailable: .*waiting for an acknowledgment/);
  const { ended } = pair.start({ origin: origin.as('cluster') });
  await untilSessions(origin, 'Waiting for GTID%');
  await origin.sql('SET GLOBAL offline_mode = ON, GLOBAL rpl_semi_sync_source_enabled = OFF');
  await hung;
  await assert.rejects(ended, /Unavailable: The cluster is read-only/);
  assert.equal(await pair.ids(), undefined);
});

for (const [what, sabotage, sql, message] of [
  ['a duplicate row', insert(2), insert(2), /Broken: .*app\.t.*1062/],
  ['a missing row', 'DELETE FROM app.t', 'UPDATE t SET n = 1', /Broken: .*app\.t.*1032/],
  ['another column type', 'ALTER TABLE app.t MODIFY n BIGINT', insert(2), /Broken: .*another type/],
  [
    'a missing privilege',
    'REVOKE DELETE ON app.* FROM applier',
    `${insert(2)}; DELETE FROM t`,
    /Broken: .*privilege/,
  ],
  ['XA', 'DO 0', `XA START 'x'; ${insert(2)}; XA END 'x'; XA COMMIT 'x' ONE PHASE`, /Broken: .*XA/],
] as const)
  test(`replication stops with an error when it encounters ${what}`, async () => {
    using pair = await link(origin, destination, insert(1));
    await destination.sql(sabotage);
    await assert.rejects(pair.apply(sql), message);
  });

test('replication stops at an Incident event, with which MySQL marks changes that are missing from the binary log', async (t) => {
  using pair = await link(origin, destination, 'CREATE TABLE other.m (id INT) ENGINE = MyISAM');
  t.after(() =>
    origin.sql(
      'SET GLOBAL max_binlog_stmt_cache_size = DEFAULT, GLOBAL binlog_stmt_cache_size = DEFAULT',
    ),
  );
  await origin.sql('SET GLOBAL max_binlog_stmt_cache_size = 4096');
  await assert.rejects(origin.sql(`INSERT INTO other.m SELECT i FROM ${numbers(9000)}`));
  await assert.rejects(pair.apply(insert(1)), /Broken: .*lacks changes/);
});

slowTest(
  'replication resumes after the destination reports a lock wait timeout, a killed statement or too low a max_allowed_packet',
  {},
  async (t) => {
    using pair = await link(origin, destination, 'CREATE TABLE b (id SERIAL, data LONGBLOB)');
    const restore = () =>
      destination.sql(
        'SET GLOBAL max_allowed_packet = DEFAULT, GLOBAL innodb_lock_wait_timeout = DEFAULT',
      );
    t.after(restore);
    await pair.apply(insert(1));
    await pair.session.query('BEGIN');
    await pair.session.query('SELECT * FROM app.t FOR UPDATE');
    await origin.sql('UPDATE app.t SET n = 1');
    const { ended } = pair.start();
    await waitFor('a lock wait', async () => {
      const id = await pair.session.value(`SELECT processlist_id FROM performance_schema.threads
      JOIN performance_schema.data_lock_waits ON thread_id = requesting_thread_id`);
      if (id !== undefined) await pair.session.query(`KILL QUERY ${id}`);
      return id !== undefined;
    });
    await assert.rejects(ended, /Unavailable/);
    await destination.sql(
      'SET GLOBAL max_allowed_packet = 1048576, GLOBAL innodb_lock_wait_timeout = 1',
    );
    await assert.rejects(pair.start().ended, /Unavailable: .*1205/);
    await pair.session.query('ROLLBACK');
    await assert.rejects(
      pair.apply("INSERT INTO b VALUES (1, REPEAT('x', 17e6))"),
      /Unavailable: .*max_allowed_packet .* 22M/,
    );
    await restore();
    await pair.apply(insert(2));
    await pair.assertEqual('CHECKSUM TABLE app.b, app.t');
  },
);

slowTest(
  'replication fails with a retryable error when the source freezes and stops sending heartbeats',
  {},
  async (t) => {
    using pair = await link(origin, destination);
    const { ended, lags } = pair.start();
    await waitFor('no lag', () => lags.at(-1) === 0);
    t.after(() => origin.process.kill('SIGCONT'));
    await origin.process.kill('SIGSTOP');
    await assert.rejects(ended, /Unavailable: .*no heartbeats/);
  },
);
