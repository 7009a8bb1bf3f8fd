import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { waitFor } from '../../drills/harness/wait.ts';
import { runProgram } from '../../drills/kubernetes/kubectl.ts';
import { startLoad } from '../../service/testing/load.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { slowTest } from '../tiers.ts';
import { Installation, URLS } from './fixtures/installation.ts';
import { asRoot, assertOnlyTls, inPlaintext } from './fixtures/tls.ts';

/*
 * HOLDFAST_FIRST is a checkout of release 0.1.0 with its packages installed, and
 * HOLDFAST_FIRST_IMAGE its image.
 */
const { HOLDFAST_FIRST: first = '', HOLDFAST_FIRST_IMAGE: firstImage = '' } = process.env;
const skip =
  first === '' || firstImage === ''
    ? 'needs the settings HOLDFAST_FIRST and HOLDFAST_FIRST_IMAGE'
    : false;

const NAMESPACE = 'holdfast-tls';
const LIMIT = { timeout: 1_200_000 };
const LOAD = { writers: 2, readers: 2, pauseMs: 100 };
const installation = new Installation(NAMESPACE);

const allowance = (): Promise<string> =>
  installation.run([
    'get',
    'configmap',
    'holdfast-state',
    '-o',
    'jsonpath={.data.allow-plaintext}',
  ]);

const { holdfast } = installation;

/** A client script that runs inside a gateway pod. It prints `admitted` or the error code. */
const CLIENT = `const ssl = process.argv[1] === 'tls' && { ssl: { ca: process.env.MYSQL_CA } };
  const { user, password } = JSON.parse(fs.readFileSync(0, 'utf8'));
  require('mysql2/promise').createConnection({ user, password, allowPublicKeyRetrieval: true, ...ssl })
    .then((connection) => connection.query('SELECT 1'))
    .then(() => 'admitted', (error) => error.code)
    .then((result) => process.stdout.write(result, () => process.exit()));`;

async function atGateway(database: string, transport: 'tls' | 'plaintext'): Promise<string> {
  const input = await holdfast('database', 'url', database, '--json');
  const command = ['exec', '-i', 'gateway-0', '-c', 'gateway', '--', 'node', '-e', CLIENT];
  return await installation.run([...command, transport], { input, timeoutMs: 60_000 });
}

const allowanceBecomes = (value: string): Promise<void> =>
  waitFor(`allow-plaintext: ${value}`, async () => (await allowance()) === value, 600_000, 2000);

/**
 * Makes a replica replicate without TLS. An upgrade from 0.1.0 leaves a replica in this state if
 * the replica restarts with unapplied transactions.
 */
async function leaveInPlaintext(replica: string): Promise<void> {
  const primary = await installation.primary();
  await asRoot(installation, primary, 'SET ROLE ALL; ALTER USER holdfast_replication REQUIRE NONE');
  const plaintext = `SET ROLE ALL; STOP REPLICA IO_THREAD FOR CHANNEL '';
    CHANGE REPLICATION SOURCE TO SOURCE_SSL = 0, SOURCE_SSL_VERIFY_SERVER_CERT = 0 FOR CHANNEL '';
    START REPLICA IO_THREAD FOR CHANNEL ''`;
  const isPlaintext = async (): Promise<boolean> => {
    // Repeat the statements on every poll, because the operator may restart the receiver between
    // STOP REPLICA and CHANGE REPLICATION SOURCE.
    await asRoot(installation, replica, plaintext);
    return (await inPlaintext(installation, primary)).includes('Binlog Dump');
  };
  await waitFor('replication in plaintext', isPlaintext, 60_000, 2000);
  const patch = JSON.stringify({ data: { 'allow-plaintext': 'yes' } });
  await installation.run(['patch', 'configmap', 'holdfast-state', '-p', patch]);
}

slowTest('a new installation requires TLS, both before and after a failover', LIMIT, async (t) => {
  await installation.prepare(t);
  await installation.change('databases={shop: {requireTls: true}, blog: }');
  await installation.serving();
  assert.equal(await allowance(), '');
  await assertOnlyTls(installation);

  const before = await installation.primary();
  const end = startLoad(URLS, LOAD);
  t.after(end);
  await installation.run(['delete', 'pod', before], { timeoutMs: 180_000 });
  await installation.healthy();
  await installation.ready();
  assert.deepEqual((await end()).failures, []);
  assert.notEqual(await installation.primary(), before);
  await assertOnlyTls(installation);

  assert.equal(await atGateway('shop', 'plaintext'), 'ER_ACCESS_DENIED_ERROR');
  assert.equal(await atGateway('shop', 'tls'), 'admitted');
  assert.equal(await atGateway('blog', 'plaintext'), 'admitted');

  const dump = join(temporaryDirectory('holdfast-tls-'), 'dump.sql');
  writeFileSync(dump, 'CREATE TABLE item (id INT PRIMARY KEY);\nINSERT INTO item VALUES (7);\n');
  await holdfast('import', dump, '--database', 'shop');
  assert.equal(await holdfast('mysql', '-u', 'root', '-N', '-e', 'TABLE shop.item'), '7\n');

  await t.test(
    'a replica that still replicates in plaintext after an upgrade is switched to TLS without a failed request',
    async () => {
      const endAgain = startLoad(URLS, LOAD);
      t.after(endAgain);
      await leaveInPlaintext(before);
      await allowanceBecomes('no');
      assert.deepEqual((await endAgain()).failures, []);
      await assertOnlyTls(installation);
    },
  );
});

slowTest(
  'an upgrade from 0.1.0 under load ends with TLS required',
  { ...LIMIT, skip },
  async (t) => {
    await installation.prepare(t);
    const old = temporaryDirectory('holdfast-tls-');
    const settings = [`--set=namespace=${NAMESPACE}`, `--set=images.holdfast=${firstImage}`];
    const synth = [process.execPath, join(first, 'charts-ts/main.ts'), ...settings, '--out', old];
    await runProgram(synth);
    await installation.run(['apply', '-f', old], { timeoutMs: 120_000 });
    await installation.serving();

    const end = startLoad(URLS, LOAD);
    t.after(end);
    await installation.apply();
    await allowanceBecomes('yes');
    await allowanceBecomes('no');
    const { failures, acknowledged, slowestWrite } = await end();
    t.diagnostic(`${acknowledged.length} writes; the slowest took ${Math.round(slowestWrite)} ms`);
    await assertOnlyTls(installation);
    assert.deepEqual(failures, []);
  },
);
