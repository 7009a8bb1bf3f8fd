import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newSecret } from '../security/secrets.ts';
import { ConfigError } from './environment.ts';
import { mebibytes } from './quantity.ts';
import { DEFAULTS, resolveSettings, settingsFrom } from './settings.ts';

const problemsOf = (...layers: readonly unknown[]): readonly string[] => {
  try {
    settingsFrom(layers);
    return [];
  } catch (error) {
    assert.ok(error instanceof ConfigError, String(error));
    return error.problems.map((problem) => problem.replace(' (settings)', ''));
  }
};

const optionProblem = (name: string, value: unknown): string =>
  problemsOf({ [`mysql.config.${name}`]: value }).join();

test('a later configuration source overrides only the individual settings that it contains', () => {
  const { edge, mysql } = settingsFrom([
    {
      edge: { cacheSeconds: 5, nodePort: 30_100 },
      mysql: { config: { 'max-connections': 500, slow_query_log: true } },
    },
    { 'edge.cacheSeconds': 0, 'mysql.config.max_connections': '1000' },
  ]);
  assert.deepEqual([edge.cacheSeconds, edge.nodePort, edge.service], [0, 30_100, 'NodePort']);
  assert.deepEqual(mysql.config, { max_connections: '1000', slow_query_log: 'ON' });
});

test('the defaults are valid settings', () => {
  assert.deepEqual(settingsFrom([DEFAULTS]), DEFAULTS);
});

test('reports every invalid value with its path', () => {
  assert.deepEqual(
    problemsOf({
      namespace: 'Hold_Fast',
      edge: { cacheSeconds: -1, service: 'Ingress', nodeport: 30_001 },
      images: { mysql: 'mysql' },
      mysql: { storage: { size: '2 GB' }, bufferPoolMiB: '1.000' },
      webb: {},
      redis: 3,
    }),
    [
      'namespace: "Hold_Fast" is not valid: expected a DNS label of at most 42 characters',
      'edge.cacheSeconds: -1 is not valid: expected an integer from 0 to 3600',
      'edge.service: "Ingress" is not valid: expected one of NodePort, LoadBalancer, ClusterIP',
      'edge.nodeport: unknown setting; did you mean edge.nodePort?',
      'images.mysql: "mysql" is not valid: expected an image with a tag or digest',
      'mysql.storage.size: "2 GB" is not valid: expected a Kubernetes quantity such as 2Gi',
      'mysql.bufferPoolMiB: "1.000" is not valid: expected an integer from 32 to 1048576',
      'webb: unknown setting; npx holdfast config lists all settings',
      'redis: this is a section: expected indented "name: value" lines below it',
    ],
  );
});

test('refuses Kubernetes system namespaces', () => {
  for (const namespace of ['default', 'kube-system', 'kube-public']) {
    assert.deepEqual(problemsOf({ namespace }), [
      `namespace: "${namespace}" is a system namespace: choose a dedicated namespace for holdfast`,
    ]);
  }
  assert.deepEqual(problemsOf({ namespace: 'defaults' }), []);
});

test('names such as __proto__ and constructor are rejected as unknown settings', () => {
  assert.deepEqual(problemsOf({ '__proto__.x': 1, constructor: 1, 'mysql.config.__proto__': 1 }), [
    '__proto__.x: unknown setting; npx holdfast config lists all settings',
    'constructor: unknown setting; npx holdfast config lists all settings',
    'mysql.config.__proto__: this is not the name of a MySQL option',
  ]);
});

test('rejects a buffer pool or Redis cache that does not fit in the memory of its container', () => {
  assert.deepEqual(
    problemsOf({
      mysql: { bufferPoolMiB: 1024 },
      redis: { maxMemoryMiB: 200 },
      'web.resources.memory': '512m',
    }),
    [
      'web.resources.memory: "512m" is 1 MiB or less: use the suffix Mi or Gi',
      'mysql.bufferPoolMiB: 1024 does not fit into mysql.resources.memory (768Mi): set that to at least 1474Mi',
      'redis.maxMemoryMiB: 200 does not fit into redis.resources.memory (192Mi): set that to at least 264Mi',
    ],
  );
});

test('refuses a list where a map of settings is expected', () => {
  assert.deepEqual(problemsOf(['namespace']), [
    'settings: expected settings by name, not ["namespace"]',
  ]);
});

test('accepts every form of Kubernetes quantity', () => {
  assert.deepEqual(
    ['1.5Gi', '1G', '129e6', '1048576Ki', '268435456', '.5Ti', '2000000k', '1E3'].map(mebibytes),
    [1536, 954, 124, 1024, 256, 524_288, 1908, 1],
  );
  assert.deepEqual(
    settingsFrom([{ web: { resources: { cpu: 1, memory: '1.5Gi' } } }]).web.resources,
    { cpu: '1', memory: '1.5Gi' },
  );
});

test('restore.until accepts a valid time with a zone, or a GTID', () => {
  const until = (value: string) => settingsFrom([{ 'restore.until': value }]).restore.until;
  assert.equal(until('2026-12-17T10:00:00Z'), '2026-12-17T10:00:00Z');
  assert.equal(until('2026-12-17 8:42 +0100'), '2026-12-17T07:42:00Z');
  assert.equal(
    until('3E11FA47-71CA-11E1-9E33-C80AA9429562:23'),
    '3e11fa47-71ca-11e1-9e33-c80aa9429562:23',
  );
  assert.throws(() => until('2026-17-12T25:00Z'), /month 17 is out of range/);
  assert.throws(() => until('2026-12-17 10:00'), /expected a date and time with a zone/);
  assert.equal(until('now'), '');
});

test('a staging copy takes no backup repository, however it is spelled', () => {
  const restore = { repository: 's3:store/backups', staging: true };
  assert.equal(settingsFrom([{ restore }]).restore.staging, true);
  assert.throws(
    () => settingsFrom([{ restore, backup: { repository: 's3:https://store/backups/' } }]),
    /backup.repository.*a staging copy/,
  );
});

test('backup.schedule is refused before it reaches the backup process', () => {
  assert.throws(
    () => settingsFrom([{ 'backup.schedule': '30 2 * * *' }]),
    /backup.schedule.*expected a time of day/,
  );
});

test('rejects a MySQL option that holdfast manages, in any spelling and with any prefix', () => {
  for (const name of [
    'sync_binlog',
    'sync-binlog',
    'SYNC_BINLOG',
    'loose_sync_binlog',
    'loose-skip-log-bin',
    'disable_log_bin',
    'skip-grant-tables',
    'skip_slave_start',
    'slave_skip_errors',
    'log_slave_updates',
    'rpl_semi_sync_master_timeout',
    'replicate-wild-ignore-table',
    'skip_innodb_doublewrite',
  ]) {
    assert.match(optionProblem(name, 0), /is protected because/, name);
  }
  assert.match(optionProblem('innodb_flush_method', 'nosync'), /only fsync/);
  assert.match(optionProblem('sql_mode', 'ansi,no_backslash_escapes'), /without NO_BACKSLASH/);
  assert.equal(optionProblem('innodb_flush_method', 'O_DIRECT'), '');
  assert.equal(optionProblem('sql_mode', ''), '');
  assert.equal(optionProblem('log_bin_trust_function_creators', 0), '');
});

test('the validate_password plugin is accepted only if it accepts generated passwords', () => {
  const problemWith = (options: object): string =>
    problemsOf({
      mysql: { config: { 'plugin-load-add': 'validate_password.so', ...options } },
    }).join();
  assert.match(problemWith({}), /add validate_password_policy: LOW/);
  assert.match(problemWith({ validate_password_policy: 'STRONG' }), /would reject/);
  assert.equal(problemWith({ validate_password_policy: 'low' }), '');
  assert.equal(problemWith({ 'loose-validate-password-policy': 0 }), '');
  const withLength = (length: number): string =>
    problemWith({ validate_password_policy: 'LOW', validate_password_length: length });
  assert.equal(withLength(newSecret().length), '');
  assert.match(withLength(newSecret().length + 1), /validate_password_length at 32 or less/);
});

test('a MySQL option cannot inject another option into my.cnf', () => {
  assert.match(optionProblem('init_connect', 'x\nsync_binlog=0'), /one line/);
  assert.match(optionProblem('a=1\nsync_binlog', 0), /not the name of a MySQL option/);
  assert.match(optionProblem('sql_mode', ['ANSI']), /expected a single value/);
});

test('a MySQL option is refused as a number that may have been rounded, and accepted as a string', () => {
  const config = (max_join_size: unknown): unknown =>
    settingsFrom([{ mysql: { config: { max_join_size } } }]).mysql.config;
  assert.throws(() => config(2 ** 64), /max_join_size .*put it in quotes/);
  assert.deepEqual(config('18446744073709551615'), { max_join_size: '18446744073709551615' });
  assert.deepEqual(config(2 ** 53 - 1), { max_join_size: '9007199254740991' });
  assert.deepEqual(config(0.5), { max_join_size: '0.5' });
});

test('accepts a CPU request of 500M, with a warning', () => {
  const resolve = (cpu: string) =>
    resolveSettings(
      [{ source: '--set', values: { mysql: { resources: { cpu, memory: '4G' } } } }],
      'kubernetes',
    );
  const { settings, warnings } = resolve('500M');
  assert.equal(settings.mysql.resources.cpu, '500M');
  assert.match(warnings.join(), /^mysql\.resources\.cpu \(--set\) is 500M, .* as in 500m\.$/);
  for (const cpu of ['500m', '2', '5E-1']) assert.deepEqual(resolve(cpu).warnings, []);
});
