import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { runCli } from '../../drills/harness/cli.ts';
import { openDataDirectory } from '../../platform/local/stack/data-directory.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';

const data = temporaryDirectory('holdfast-monitoring-');

const ENV = { HOLDFAST_BASE_PORT: '24100', BACKUP_REPOSITORY: '' };
const cli = (...args: string[]) => runCli(['monitoring', ...args, '--data', data], ENV);

/** Each target of the first scrape job, with its labels. */
async function targets(...args: string[]): Promise<readonly string[]> {
  const { scrape_configs: jobs } = parse((await cli('scrape-config', ...args)).stdout) as {
    scrape_configs: { static_configs: { targets: string[]; labels: object }[] }[];
  };
  const configs = jobs[0]?.static_configs ?? [];
  return configs.map((one) => [...one.targets, ...Object.values(one.labels)].join(' '));
}

test('scrape-config lists the local processes, including those added by the scale command', async () => {
  writeFileSync(join(data, 'scale.json'), '{"web":{"count":3,"setting":2}}');
  assert.deepEqual(await targets('--name', 'shop'), [
    '127.0.0.1:24160 shop holdfast-operator operator',
    '127.0.0.1:24129 shop holdfast-gateway gateway-0',
    '127.0.0.1:24139 shop holdfast-gateway gateway-1',
    '127.0.0.1:24150 shop holdfast-web web-0',
    '127.0.0.1:24151 shop holdfast-web web-1',
    '127.0.0.1:24152 shop holdfast-web web-2',
    '127.0.0.1:24172 shop holdfast-backup backup',
    '127.0.0.1:24170 shop holdfast-maintenance supervisor',
  ]);
});

test('the scrape config, rules and dashboard include a shard that is in the data directory but not in the settings', async (t) => {
  openDataDirectory(join(data, 'shard-1'));
  t.after(() => rmSync(join(data, 'shard-1'), { recursive: true }));
  const all = await targets('--set', 'backup.repository=/backups');
  const further = all.filter((target) => !target.includes(' local '));
  assert.deepEqual(further, [
    '127.0.0.1:24360 local-shard-1 holdfast-operator operator',
    '127.0.0.1:24372 local-shard-1 holdfast-backup backup',
  ]);
  assert.match((await cli('rules')).stdout, /operator_acting\{namespace="local-shard-1"\}/);
  assert.match((await cli('dashboard')).stdout, /"title": "Shards"/);
});

test('the scrape job for Kubernetes discovers the namespace of each shard', async () => {
  const { stdout } = await cli(
    'scrape-config',
    '--target',
    'kubernetes',
    '-n',
    'shop',
    '--set',
    'mysql.shards=2',
  );
  assert.match(stdout, /names:\s+- shop\s+- shop-shard-1\n/);
});

test('alert rules for Kubernetes use the configured namespace, and omit disabled components', async () => {
  const sets = ['--set', 'namespace=shop', '--set', 'databaseOnly=true'];
  sets.push('--set', 'backup.enabled=false');
  const { stdout } = await cli('rules', '--target', 'kubernetes', ...sets);
  assert.match(stdout, /expr: absent\(holdfast_operator_acting\{namespace="shop"\} == 1\)/);
  assert.doesNotMatch(stdout, /holdfast-web|HoldfastApiErrors|HoldfastBackup/);
});

test('holdfast monitoring dashboard prints the Grafana dashboard as JSON', async () => {
  assert.equal((JSON.parse((await cli('dashboard')).stdout) as { uid: string }).uid, 'holdfast');
});

for (const [args, message] of [
  [['--name', 'my "shop"'], /is not valid\. Use letters/],
  [['--name', 'shop', '--target', 'kubernetes'], /Replace --name with --namespace/],
  [['-n', 'shop'], /--target kubernetes/],
] as const) {
  test(`holdfast monitoring rules rejects the options ${args.join(' ')}`, async () => {
    const { code, stdout, stderr } = await cli('rules', ...args);
    assert.deepEqual([code, stdout], [2, '']);
    assert.match(stderr, message);
  });
}
