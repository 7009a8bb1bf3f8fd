import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startLoad } from '../../service/testing/load.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { slowTest } from '../tiers.ts';
import { Installation, URLS } from './fixtures/installation.ts';
import { LOAD } from './fixtures/stored-writes.ts';
import { assertOnlyTls } from './fixtures/tls.ts';

const NAMESPACE = 'holdfast-tls';
const LIMIT = { timeout: 1_200_000 };
const installation = new Installation(NAMESPACE);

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

slowTest('a new installation requires TLS, both before and after a failover', LIMIT, async (t) => {
  await installation.prepare(t);
  await installation.change('databases={shop: {requireTls: true}, blog: }');
  await installation.serving();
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
});
