import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startS3Pod } from '../../../backup/testing/s3-pod.ts';
import { kubectl } from '../../../charts-ts/testing/namespace.ts';
import { shardNamespace } from '../../../common/shards.ts';
import { Kubectl } from '../../../kubectl/kubectl.ts';
import { kubernetesStack } from '../../../kubectl/running-stack.ts';
import type { RunningCli } from '../../../local/testing/cli.ts';
import { IS_FULL_TIER, slowTest } from '../../../local/testing/tiers.ts';
import { waitFor } from '../../../local/testing/wait.ts';
import { RepeatingClients } from './clients.ts';
import {
  IMAGE,
  ShardedInstallation,
  eventually,
  removeNamespace,
} from './testing/on-kubernetes.ts';

/* One story, in which each test continues the one before. Settings: HOLDFAST_IMAGE. */

const LIMIT = { timeout: 1_800_000 };
const SLOW = { limitMs: 600_000 };
const SHARDED = { mysql: { shards: 3 }, databases: { shop: {}, blog: { shard: 1 } } };
const STORE = 'shards-test-store';
const repository = IS_FULL_TIER ? startS3Pod(STORE, IMAGE) : '';
const live = new ShardedInstallation('shards-test', { backup: { repository } });
const restored = ['early', 'late'].map(
  (name) => new ShardedInstallation(`shards-test-${name}`, SHARDED),
) as [ShardedInstallation, ShardedInstallation];
const PRIMARY = ['mysql', 'holdfast/role=primary'] as const;

let clients = new RepeatingClients('');
const moments: { until: string; rows: readonly string[] }[] = [];

if (IS_FULL_TIER)
  after(async () => {
    await clients.stop();
    if (process.env['KEEP']) return;
    for (const one of [live, ...restored]) one.remove();
    removeNamespace(STORE);
  });

const acknowledged = () => [...clients.ids].map((entry) => entry.join(' ')).toSorted();

async function untilPrinted({ output, child, ended }: RunningCli, line: RegExp) {
  const isOver = () => Promise.resolve(line.test(output()) || child.exitCode !== null);
  await waitFor(`${line}`, isOver, 900_000, 100);
  if (!line.test(output())) assert.fail(JSON.stringify(await ended));
}

async function untilWritten(count: number) {
  const before = clients.ids.size;
  await eventually(`writes to ${count} shards`, () => {
    const written = [...clients.ids.values()].slice(before);
    const shards = new Set(written.map((id) => Math.floor(id / 2 ** 44)));
    return clients.failures.length > 0 || (written.length > 20 && shards.size === count);
  });
  assert.deepEqual(clients.failures, []);
}

async function checkRows(count: number) {
  await untilWritten(count);
  await clients.stop();
  assert.deepEqual(clients.failures, []);
  assert.deepEqual(await live.rows(count), acknowledged());
}

async function recordMoment() {
  await sleep(1100);
  moments.push({ until: new Date().toISOString(), rows: acknowledged() });
  await sleep(1100);
}

slowTest('shards are added under load, whatever is killed meanwhile', LIMIT, async (t) => {
  await live.apply();
  await live.untilHealthy(1);
  await eventually('a backup', async () => {
    const { backup } = await kubernetesStack(live.namespace).status();
    return typeof backup?.provenAt === 'string';
  });
  clients = new RepeatingClients(await live.origin());
  clients.start(2);
  await checkRows(1);
  await recordMoment();
  clients.start(2);

  const killed = live.start('scale', 'shards=2');
  await untilPrinted(killed, /waiting for/);
  killed.child.kill('SIGKILL');
  const again = live.start('scale', 'shards=2');
  await untilPrinted(again, /restarting the pods/);
  await live
    .kubectl()
    .run(['delete', 'pods', '-l', 'app.kubernetes.io/component=operator', '--wait=false']);
  assert.equal((await again.ended).code, 0, JSON.stringify(await again.ended));
  t.diagnostic(again.output());
  await untilWritten(2);
  await live.apply({ ...SHARDED, mysql: { shards: 2 } });
  await live.origin();
  await live.untilHealthy(2);

  const scaling = live.start('scale', 'shards=3');
  await untilPrinted(scaling, /restarting the pods/);
  await live.signal(1, PRIMARY, 'KILL');
  assert.equal((await scaling.ended).code, 0, JSON.stringify(await scaling.ended));
  t.diagnostic(scaling.output());
  assert.match(scaling.output(), /shards=3\n[^]*mysql:\n +shards: 3/);
  await checkRows(3);
  t.diagnostic(`${clients.requests} requests, ${clients.ids.size} rows`);

  const refused = await live.start('scale', 'shards=2').ended;
  assert.match(refused.stderr, /has 3 shards\. Rows are never moved/);
});

slowTest('manifests with fewer shards stall the rollout, and omit no row', LIMIT, async () => {
  const origin = await live.origin();
  await live
    .kubectl()
    .run(['delete', '--raw', `/api/v1/namespaces/${live.namespace}/events`], SLOW);
  clients.start(2);
  await live.apply({ ...SHARDED, mysql: { shards: 2 } });
  await eventually('a web pod that fails its probe', async () =>
    /Pod\/web-.*Startup probe failed.*503/.test(
      await live.kubectl().run(['events', '--types=Warning']),
    ),
  );
  assert.equal((await fetch(`${origin}/api/property?limit=5`)).status, 200);
  await live.apply(SHARDED);
  await live.origin();
  await live.untilHealthy(3);
  await checkRows(3);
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

slowTest('the gateway routes each account to its shard', LIMIT, async (t) => {
  await eventually('the databases', async () =>
    /blog.*\b1\b/.test(await live.holdfast('database', 'list')),
  );
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-shards-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const dump = join(directory, 'blog.sql');
  writeFileSync(dump, 'CREATE TABLE post (id INT PRIMARY KEY);\nINSERT INTO post VALUES (1);\n');
  assert.match(await live.holdfast('import', dump, '--database', 'blog'), /on shard 1/);
  assert.match(await query('blog', 'INSERT INTO post VALUES (2)'), /"affectedRows":1/);
  assert.equal(
    await live.holdfast('--shard', '1', 'mysql', '-NBe', 'SELECT id FROM blog.post'),
    '1\n2\n',
  );
  assert.doesNotMatch(await live.holdfast('mysql', '-NBe', 'SHOW DATABASES'), /blog/);
  assert.match(await query('shop', 'SELECT @@report_host'), /mysql\.shards-test\.svc/);
});

slowTest('the primaries of two shards are killed at once', LIMIT, async () => {
  clients.start(2);
  await Promise.all([0, 2].map((shard) => live.signal(shard, PRIMARY, 'KILL')));
  await untilWritten(3);
  await live.untilHealthy(3);
  await checkRows(3);
  await recordMoment();
});

slowTest('commands reach each shard, and passwords change under load', LIMIT, async (t) => {
  clients.start(2);
  assert.match(await live.holdfast('status'), /^shard 2 +healthy; primary mysql-\d/m);
  assert.match(await live.holdfast('--shard', '2', 'backup', 'list'), /any point in time/);
  await live.holdfast('--shard', '1', 'switchover');
  const inShard = live.start('-n', shardNamespace(live.namespace, 1), 'passwords', 'change');
  assert.match((await inShard.ended).stderr, /is a shard.*Use --namespace shards-test\./);
  assert.match(await live.holdfast('passwords', 'change'), /shard 2: revoking the old passwords/);
  await live.holdfast('database', 'create', 'wiki', '--shard', '2');
  assert.match(await query('wiki', 'SELECT @@report_host'), /shards-test-shard-2/);
  await checkRows(3);
  t.diagnostic(`${clients.requests} requests, ${clients.ids.size} rows`);
});

slowTest('three shards are restored to before and after they were added', LIMIT, async () => {
  for (const shard of [0, 1, 2]) {
    await eventually(`the uploads of shard ${shard}`, async () => {
      const { backup } = await kubernetesStack(shardNamespace(live.namespace, shard)).status();
      return (backup?.restorableUntil ?? '') > (moments[1]?.until ?? assert.fail());
    });
  }
  live.remove();
  for (const [index, one] of restored.entries()) {
    const { until, rows } = moments[index] ?? assert.fail();
    await one.apply({ restore: { repository, until } });
    await one.untilHealthy(3);
    assert.deepEqual(await one.rows(3), rows);
    if (index === 0) one.remove();
  }
});

slowTest('new pods serve the other shards while shard 0 is down', LIMIT, async () => {
  const [, one] = restored;
  const own = one.kubectl();
  const origin = await one.origin();
  const url = (await one.holdfast('database', 'url', 'blog')).trim();
  await own.run(['scale', 'statefulset/mysql', '--replicas=0']);
  await own.run(['delete', 'pods', '-l', 'app.kubernetes.io/component=mysql', '--now'], SLOW);
  for (const workload of ['deployment/web', 'statefulset/gateway']) {
    await own.run(['rollout', 'restart', workload]);
    await own.run(['rollout', 'status', workload], SLOW);
  }
  assert.equal(await runSql(url, 'SELECT COUNT(*) AS n FROM post'), '[{"n":2}]');
  const ids = (moments[1]?.rows ?? []).map((row) => Number(row.split(' ')[1]));
  assert.equal((await fetch(`${origin}/api/property/${Math.max(...ids)}`)).status, 200);
  assert.equal((await fetch(`${origin}/api/property?limit=3`)).status, 503);
  await own.run(['scale', 'statefulset/mysql', '--replicas=3']);
  await one.untilHealthy(3);
});

slowTest('an empty cluster is not accepted in place of a lost shard', LIMIT, async () => {
  const [, one] = restored;
  const list = `${await one.origin()}/api/property?limit=7`;
  const lost = shardNamespace(one.namespace, 2);
  removeNamespace(lost);
  await eventually('its removal', () => !kubectl(['get', 'namespaces']).out.includes(lost));
  await one.apply({}, /shard-2/);
  await eventually('the refusal', async () =>
    /shard 2 is not used, because shard 2 has had rows/.test(await one.holdfast('status')),
  );
  assert.equal((await fetch(list)).status, 503);
});
