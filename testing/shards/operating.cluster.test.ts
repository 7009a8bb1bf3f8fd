import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';
import { removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { shardNamespace } from '../../common/deployment/shard-names.ts';
import { startS3Pod } from '../../data/backup/testing/s3-pod.ts';
import { Kubectl } from '../../drills/kubernetes/kubectl.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { IMAGE } from '../kubernetes/fixtures/installation.ts';
import { slowTest } from '../tiers.ts';
import { ShardedInstallation, readStatus } from './fixtures/on-kubernetes.ts';

/* These tests share one installation, and each depends on the state that the previous one left. */

const LIMIT = { timeout: 1_800_000 };
const SLOW = { timeoutMs: 600_000 };
const STORE = 'shards-two-store';
const repository = await startS3Pod(STORE, IMAGE);
const live = new ShardedInstallation(
  'shards-two',
  'mysql.shards=2',
  'databases={shop: {}, blog: {shard: 1}}',
  `backup.repository=${repository}`,
);
const { clients } = live;

let moment = { until: '', rows: [] as readonly string[] };

after(async () => {
  await live.remove();
  removeNamespace(STORE);
});

const CLIENT = `const [uri, sql] = process.argv.slice(1);
  require('mysql2/promise').createConnection({ uri, allowPublicKeyRetrieval: true })
    .then((connection) => connection.query(sql))
    .then(([rows]) => JSON.stringify(rows), (error) => error.code)
    .then((result) => process.stdout.write(result, () => process.exit()));`;

/** Runs a statement through the gateway, from a pod in another namespace. */
const runSql = (url: string, sql: string) =>
  new Kubectl(STORE).run(['exec', 'store', '--', 'node', '-e', CLIENT, url, sql], SLOW);

const query = async (database: string, sql: string) =>
  runSql((await live.holdfast('database', 'url', database)).trim(), sql);

slowTest(
  "the gateway routes each login to the shard that holds the account's database",
  LIMIT,
  async () => {
    await live.install();
    await live.untilHealthy(2);
    await live.until('The databases', async () =>
      /blog.*\b1\b/.test(await live.holdfast('database', 'list')),
    );
    const directory = temporaryDirectory('holdfast-shards-');
    const dump = join(directory, 'blog.sql');
    writeFileSync(dump, 'CREATE TABLE post (id INT PRIMARY KEY);\nINSERT INTO post VALUES (1);\n');
    assert.match(await live.holdfast('import', dump, '--database', 'blog'), /on shard 1/);
    assert.match(await query('blog', 'INSERT INTO post VALUES (2)'), /"affectedRows":1/);
    assert.equal(
      await live.holdfast('--shard', '1', 'mysql', '-NBe', 'SELECT id FROM blog.post'),
      '1\n2\n',
    );
    assert.doesNotMatch(await live.holdfast('mysql', '-NBe', 'SHOW DATABASES'), /blog/);
    assert.match(await query('shop', 'SELECT @@report_host'), /mysql\.shards-two\.svc/);
  },
);

slowTest(
  'no request fails when the primaries of two shards are killed at once',
  LIMIT,
  async () => {
    clients.start(1);
    await live.verify(2);
    clients.start(1);
    await Promise.all([0, 1].map((shard) => live.killPrimary(shard)));
    const rows = await live.verify(2);
    moment = { until: new Date().toISOString(), rows };
    await live.untilHealthy(2);
  },
);

slowTest(
  'the status and backup commands cover every shard, and passwords can be rotated under load',
  LIMIT,
  async (t) => {
    assert.match(await live.holdfast('status'), /^shard 1 +healthy; primary mysql-\d/m);
    const backups = JSON.parse(await live.holdfast('backup', 'list', '--json')) as {
      shard: number;
    }[];
    assert.deepEqual(
      backups.map(({ shard }) => shard),
      [0, 1],
    );
    const inShard = live.start('-n', shardNamespace(live.namespace, 1), 'passwords', 'change');
    assert.match((await inShard.ended).stderr, /is a shard.*Use --namespace shards-two\./);
    clients.start(1);
    assert.match(await live.holdfast('passwords', 'change'), /shard 1: revoking the old passwords/);
    await live.holdfast('database', 'create', 'wiki', '--shard', '1');
    assert.match(await query('wiki', 'SELECT @@report_host'), /shards-two-shard-1/);
    await live.verify(2);
    t.diagnostic(`${clients.requests} requests, ${clients.ids.size} rows`);
    for (const shard of [0, 1]) await live.shard(shard).backedUp(moment.until);
  },
);

slowTest(
  'web and gateway pods that start while shard 0 is down still serve data from shard 1',
  LIMIT,
  async () => {
    const url = (await live.holdfast('database', 'url', 'blog')).trim();
    await live.run(['scale', 'statefulset/mysql', '--replicas=0']);
    await live.run(['delete', 'pods', '-l', 'app.kubernetes.io/component=mysql', '--now'], SLOW);
    await live.restart('deployment/web', 'statefulset/gateway');
    assert.equal(await runSql(url, 'SELECT COUNT(*) AS n FROM post'), '[{"n":2}]');
    const id = Math.max(...clients.ids.values());
    assert.equal(await readStatus(`/${id}`), 200);
    assert.equal(await readStatus('?limit=3'), 503);
  },
);

slowTest(
  'restoring a two-shard backup with mysql.shards=3 recovers both shards and creates an empty third',
  LIMIT,
  async (t) => {
    await live.remove();
    const source = [`restore.repository=${repository}`, `restore.until=${moment.until}`];
    const restored = new ShardedInstallation('shards-two-restored', 'mysql.shards=3', ...source);
    await restored.install(t);
    await restored.untilHealthy(3);
    assert.deepEqual(await restored.rows(3), moment.rows);
  },
);
