import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { viewerIn } from '../../charts-ts/testing/namespace.ts';
import { runCli } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { Installation, MYSQL_ONLY } from '../../testing/kubernetes/fixtures/installation.ts';
import { writeLargeDump } from './testing/large-dump.ts';

const LIMIT = { timeout: 600_000 };
const installation = new Installation('holdfast-import', MYSQL_ONLY);
const { start, query } = installation;

before(() => installation.install(), LIMIT);
after(() => installation.remove());

test('imports a dump with keys, a view and a trigger', LIMIT, async () => {
  const file = join(import.meta.dirname, 'testing/phpmyadmin.sql');
  // Grant `create` but not `get` on pods/exec and pods/portforward. Without `get`, the API server
  // refuses WebSocket connections, but the import must still work.
  const { env, grant } = viewerIn(installation.namespace);
  grant('create', 'pods/exec,pods/portforward');
  grant('get', 'secrets,leases');
  const { code, stderr } = await runCli([...installation.where, 'import', file], env);
  assert.deepEqual([code, stderr], [0, '']);
  assert.equal(await query('SELECT HEX(name) FROM blog.bylines'), '5A6FC3AB0D0A4F274E65696C\n');
  const created = await start('database', 'create', 'blog').ended;
  assert.match(created.stderr, /The account blog now owns 3 of 3 imported objects/);
});

test(
  "an import completes when the primary's pod is deleted while it loads rows",
  LIMIT,
  async () => {
    await installation.healthy();
    const file = join(temporaryDirectory('holdfast-import-'), 'large.sql');
    await writeLargeDump(file, 20);
    const cli = start('import', file);
    await waitFor('the first rows', () => Promise.resolve(/^Loading/m.test(cli.output())), 120_000);
    await installation.delete('pods', await installation.primary());
    const { code, stderr } = await cli.ended;
    assert.deepEqual([code, stderr], [0, '']);
    await installation.healthy();
    assert.equal(await query('SELECT COUNT(*), SUM(id) FROM large.item'), '20000\t200010000\n');
  },
);

test('holdfast mysql connects even when max_connections is reached', LIMIT, async () => {
  // With max_connections = 1, no connection is left: the two replicas occupy the one ordinary
  // connection and the extra one that MySQL reserves for administrators.
  await query('SET ROLE ALL; SET GLOBAL max_connections = 1');
  assert.equal(await query('SELECT CURRENT_USER()'), 'holdfast_migration@%\n');
});
