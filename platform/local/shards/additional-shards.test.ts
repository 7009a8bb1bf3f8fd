import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseCounts } from '../../../common/config/sections/counts.ts';
import { MAX_SHARDS, shardBasePort } from '../../../common/config/sections/shards.ts';
import { withShard } from '../../../common/errors/hints.ts';
import { runCli } from '../../../drills/harness/cli.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { linkPortFrom } from '../links/partitions.ts';
import { loadLocalConfig } from '../stack/config.ts';
import { pathsIn } from '../stack/layout.ts';
import { checkShards, shardConfig } from './config.ts';
import { shardDirectory } from './paths.ts';
import { markJoined } from './status.ts';

const load = (...set: string[]) =>
  loadLocalConfig({ env: {}, set, directory: import.meta.dirname });

test("holdfast scale accepts only shard counts within the platform's limits", () => {
  assert.deepEqual(parseCounts(['web=3', 'Shards = 2'], 'local'), { web: 3, shards: 2 });
  assert.throws(() => parseCounts(['shards=0'], 'local'), /at least 1 shard/);
  assert.throws(() => parseCounts(['shards=9'], 'local'), /the maximum is 8/);
  assert.throws(() => parseCounts(['shards=2', 'shards=3'], 'local'), /given twice/);
  assert.throws(() => parseCounts(['shards=33'], 'kubernetes'), /the maximum is 32/);
});

test('rejects a mysql.shards that exceeds the maximum or does not fit the port range', () => {
  assert.throws(() => load('mysql.shards=9'), /the maximum is 8/);
  assert.throws(() => load('mysql.shards=2', 'local.port=18250'), /another local\.port/);
  assert.throws(() => load('mysql.shards=3', 'local.basePort=65200'), /lower local\.basePort/);
});

test('a second shard is refused if its subdirectory would make a Unix socket path too long', () => {
  const dataDir = `/${'d'.repeat(74)}`;
  checkShards(dataDir, load(), 1);
  assert.throws(() => checkShards(dataDir, load(), 2), /at most 70 bytes/);
});

test('a shard whose data directory has disappeared is reported as missing, instead of being recreated empty', async () => {
  const data = temporaryDirectory('holdfast-shards-');
  const directory = shardDirectory(data, 1);
  mkdirSync(directory);
  writeFileSync(pathsIn(directory).description, '{"format": 1}');
  markJoined(directory);
  checkShards(data, load(), 2);
  rmSync(directory, { recursive: true });
  for (const count of [1, 2])
    assert.throws(() => checkShards(data, load(), count), /shard-1 has had data, and is missing/);
  assert.match((await runCli(['--data', data, 'doctor'])).stdout, /shard-1\s+has\s+had\s+data/);
});

test('the port ranges of the shards and of the fault-injection proxies do not overlap', () => {
  const bases = Array.from({ length: MAX_SHARDS }, (_, shard) => shardBasePort(18_000, shard));
  const blocks = [...bases, linkPortFrom(18_000)].map((port) => Math.floor(port / 100));
  assert.equal(new Set(blocks).size, MAX_SHARDS + 1);
});

test('an additional shard has the MySQL settings of shard 0, its own backup repository, and no HTTP API', () => {
  const config = load('mysql.bufferPoolMiB=64', 'backup.repository=/backups', 'web.replicas=5');
  const shard = shardConfig({ config, backupPassword: 'shared' }, 2);
  const { databaseOnly, gateway, mysql } = shard.settings;
  assert.deepEqual([databaseOnly, gateway.replicas, mysql.bufferPoolMiB], [true, 0, 64]);
  assert.deepEqual([shard.counts.web, shard.configuredCounts.web], [0, 5]);
  assert.deepEqual([shard.backupRepository, shard.backupPassword], ['/backups/shard-2', 'shared']);
  assert.equal(config.settings.databaseOnly, false);
});

test('withShard adds --shard to the commands in a message, except to installation-wide commands', () => {
  assert.equal(
    withShard('npx holdfast failover, npx holdfast database list, npx holdfast start', 1),
    'npx holdfast --shard 1 failover, npx holdfast database list, npx holdfast start',
  );
});

test("--shard selects a shard's directory, and is rejected for unknown shards and installation-wide commands", async () => {
  const data = temporaryDirectory('holdfast-shards-');
  mkdirSync(shardDirectory(data, 1));
  writeFileSync(pathsIn(shardDirectory(data, 1)).description, '{"format": 1}');
  for (const [command, expected] of [
    ['status --shard 1', /not running with the data directory \S+\/shard-1\./],
    ['status --shard 2', /There is no shard 2: \S+ has the shards 0 to 1/],
    ['reset --yes --shard 1', /reset cannot be pointed at one shard/],
    ['passwords change --shard 0', /passwords change cannot be pointed at one shard/],
    ['upgrade-mysql', /has 2 shards, and each needs its own run/],
  ] as const) {
    const { code, stderr } = await runCli(['--data', data, ...command.split(' ')]);
    assert.match(stderr, expected);
    assert.notEqual(code, 0);
  }
});
