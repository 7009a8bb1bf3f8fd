import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { TEST_READ_PATH } from '../../common/health/self-test.ts';
import { SITE_USER } from '../../common/mysql/sites.ts';
import { EPOCH_TABLE, FENCED_HOST } from '../../common/names.ts';
import { freePorts } from '../../drills/harness/ports.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { renew, tls } from '../../testing/harness/certificate.ts';
import type { TestMember } from '../../testing/harness/servers.ts';
import { startPlainServer } from '../../testing/harness/stock-server.ts';
import { COM } from '../protocol/constants.ts';
import { queryPacket } from '../protocol/packets.ts';
import { BinlogClient, CDC } from './binlog-client.ts';
import { rows, value } from './queries.ts';
import { bed, session } from './shared-bed.ts';

const OPTIONS = { timeout: 90_000 };
const SITE = { user: SITE_USER, password: 'site-password', database: '' };

const [statusPort] = await freePorts(1);
const stock = await startPlainServer({
  config: `server_id = 99
    replicate_wild_do_table = shop.%
    plugin_load_add = mysql_clone.so`,
});
after(() => stock[Symbol.asyncDispose]());

before(async () => {
  await bed.asRoot(`SET ROLE ALL; CREATE USER ${SITE.user} IDENTIFIED BY '${SITE.password}';
    GRANT REPLICATION SLAVE, REPLICATION CLIENT, BACKUP_ADMIN ON *.* TO ${SITE.user};
    GRANT SELECT ON ${EPOCH_TABLE} TO ${SITE.user};
    CREATE USER ${CDC.user} IDENTIFIED BY '${CDC.password}';
    GRANT REPLICATION SLAVE ON *.* TO ${CDC.user};
    CREATE TABLE shop.entry (token VARCHAR(40) PRIMARY KEY)`);
  await renew('localhost');
  await bed.startGateway(0, {
    GATEWAY_CERTIFICATE: tls.certificate,
    GATEWAY_KEY: tls.key,
    METRICS_PORT: String(statusPort),
  });
});

const insert = (token: string): string => `INSERT INTO shop.entry VALUES ('<<${token}>>')`;
const pointAt = (member: TestMember, host: string): Promise<void> =>
  member.run(
    'STOP REPLICA IO_THREAD',
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = '${host}', SOURCE_USER = '${SITE_USER}' FOR CHANNEL ''`,
  );

test('a stock server clones the primary, with and without TLS', OPTIONS, async () => {
  const donor = `${SITE.user}@'127.0.0.1':${bed.port} IDENTIFIED BY '${SITE.password}'`;
  await stock.sql(`SET GLOBAL clone_valid_donor_list = '127.0.0.1:${bed.port}'`);
  for (const requirement of ['SSL', 'NO SSL']) {
    await stock.sql(`CLONE INSTANCE FROM ${donor}
      DATA DIRECTORY = '${stock.directory}/${requirement}' REQUIRE ${requirement}`);
    assert.deepEqual(await stock.sql('SELECT STATE FROM performance_schema.clone_status'), [
      { STATE: 'Completed' },
    ]);
  }
});

test('COM_CLONE needs BACKUP_ADMIN, and no SQL can follow it', OPTIONS, async () => {
  const refused = await BinlogClient.connect(bed.port);
  refused.send([Buffer.of(COM.clone)]);
  await assert.rejects(refused.succeeded(), { errno: 1227 });
  await assert.rejects(refused.query('SELECT 1'), { name: 'ConnectionLost' });

  const admitted = await BinlogClient.connect(bed.port, SITE);
  admitted.send([Buffer.of(COM.clone)]);
  await admitted.succeeded();
  const exit = Buffer.of(6);
  admitted.send([exit, queryPacket('SELECT 1')]);
  assert.deepEqual([...(await admitted.read())], [99]);
  await assert.rejects(admitted.read(), { name: 'ConnectionLost' });
});

test('a site becomes a standby, and is promoted again', OPTIONS, async (t) => {
  const primary = await bed.primary();
  const replicas = bed.cluster.members.filter((one) => one !== primary);
  const [idle, open] = [await session(), await session('BEGIN', insert('open'))];
  const site = await bed.connect(SITE);
  const start = String(await value(site, 'SELECT @@global.gtid_executed'));
  const epoch = Number(await value(site, `SELECT epoch FROM ${EPOCH_TABLE}`));
  const stream = (await BinlogClient.connect(bed.port, SITE)).after(start);
  t.after(() => stream.destroy());
  await idle.query(insert('first'));
  await stream.untilCommitOf('first');

  await bed.operator.stop();
  await primary.run('SET GLOBAL offline_mode = ON');
  {
    using root = await primary.connectAsRoot();
    await root.query(`SET ROLE ALL; ${insert('last')}`);
  }
  await primary.run(`UPDATE ${EPOCH_TABLE} SET epoch = epoch + 1`);
  await primary.run('SET GLOBAL super_read_only = ON');
  const held = [bed.connect(), idle.query('SELECT 1')];
  await Promise.all(replicas.map((one) => pointAt(one, 'other-site.invalid')));
  const switchedAt = performance.now();
  assert.deepEqual(await stream.untilCommitOf('last'), ['first', 'last']);
  t.diagnostic(`The stream continued after ${Math.round(performance.now() - switchedAt)} ms`);

  const poll = `SELECT epoch, @@global.read_only FROM ${EPOCH_TABLE}`;
  assert.deepEqual(await rows(site, poll), [[epoch + 1, 1]]);
  assert.equal((await fetch(`http://127.0.0.1:${statusPort}${TEST_READ_PATH}`)).status, 200);

  await pointAt(primary, 'other-site.invalid');
  await primary.run('SET GLOBAL offline_mode = OFF');
  const reader = await bed.connect({ port: bed.readPort });
  assert.equal(await value(reader, 'SELECT COUNT(*) FROM entry'), 2);
  // Only the member whose server_uuid is in the epoch row remains.
  await Promise.all(replicas.map((one) => one.run('SET GLOBAL offline_mode = ON')));
  await stock.sql(`CREATE DATABASE shop; CREATE TABLE shop.entry (token VARCHAR(40) PRIMARY KEY);
    SET GLOBAL gtid_purged = '+${start}';
    CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${bed.port}, SOURCE_SSL = 1,
      SOURCE_USER = '${SITE.user}', SOURCE_PASSWORD = '${SITE.password}', SOURCE_AUTO_POSITION = 1;
    START REPLICA`);
  const hasRows = (count: number) => async () =>
    (await stock.sql('TABLE shop.entry')).length === count;
  await waitFor('the stock replica to catch up', hasRows(2));

  await pointAt(primary, FENCED_HOST);
  await primary.run(
    'SET GLOBAL rpl_semi_sync_source_enabled = OFF, GLOBAL super_read_only = OFF',
    `UPDATE ${EPOCH_TABLE} SET epoch = epoch + 1`,
    'SET GLOBAL read_only = OFF',
  );
  const promotedAt = performance.now();
  await Promise.all(replicas.map((one) => one.run('SET GLOBAL offline_mode = OFF')));
  await Promise.all(held);
  t.diagnostic(`A login succeeded after ${Math.round(performance.now() - promotedAt)} ms`);
  await open.query('COMMIT');
  assert.deepEqual(await stream.untilCommitOf('open'), ['first', 'last', 'open']);
  await waitFor('the stock replica to follow the primary', hasRows(3));
  assert.deepEqual(await rows(site, poll), [[epoch + 2, 0]]);
});
