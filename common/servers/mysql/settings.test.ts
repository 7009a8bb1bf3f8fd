import assert from 'node:assert/strict';
import { test } from 'node:test';
import { whyRefused } from '../../config/mysql-options.ts';
import { settingsFrom } from '../../config/settings.ts';
import { renderSettings, type MemberSettings } from './settings.ts';

const SETTINGS = { port: 18_000, adminPort: 18_010, serverId: 1, members: 3, host: '127.0.0.1' };

/** The options in a member's my.cnf. */
function options(more: Partial<MemberSettings> = {}, uid = 1000): Record<string, string> {
  const lines = renderSettings({ ...SETTINGS, ...more }, uid).matchAll(/^([a-z_]+) = ?(.*)$/gm);
  return Object.fromEntries(lines.map(([, name = '', value = '']) => [name, value]));
}

test('max_connections grows in steps with the number of Koa processes', () => {
  const limit = (webProcesses: number) => options({ webProcesses })['max_connections'];
  assert.deepEqual([2, 160, 161, 201].map(limit), ['1400', '1400', '1500', '1800']);
});

test('max_connections of a local member scales with its buffer pool', () => {
  assert.equal(options({ bufferPoolMiB: 4096 })['max_connections'], '2600');
});

test('applier workers, cached threads and table cache instances grow with spare memory', () => {
  const names = ['replica_parallel_workers', 'thread_cache_size', 'table_open_cache_instances'];
  const sizes = (more: Partial<MemberSettings>): string =>
    names.map((name) => options(more)[name]).join(' ');
  assert.equal(sizes({}), '16 32 4');
  assert.equal(sizes({ memoryMiB: 768, bufferPoolMiB: 128 }), '16 32 4');
  assert.equal(sizes({ memoryMiB: 4096, bufferPoolMiB: 2048 }), '32 32 8');
  assert.equal(sizes({ memoryMiB: 8192, bufferPoolMiB: 4096 }), '64 64 16');
  assert.equal(sizes({ memoryMiB: 8192, bufferPoolMiB: 7700 }), '16 32 4');
  assert.equal(sizes({ memoryMiB: 65_536, bufferPoolMiB: 32_768 }), '64 128 16');
});

test('the binary log is compressed only if mysql.config enables that', () => {
  const { mysql } = settingsFrom([{ mysql: { config: { binlog_transaction_compression: true } } }]);
  assert.equal(options()['binlog_transaction_compression'], undefined);
  assert.equal(options({ config: mysql.config })['binlog_transaction_compression'], '"ON"');
});

test('chooses innodb_buffer_pool_instances so that InnoDB does not round the pool size up', () => {
  const instances = (bufferPoolMiB) => options({ bufferPoolMiB })['innodb_buffer_pool_instances'];
  assert.deepEqual([96, 2304, 4224, 32_768].map(instances), ['1', '2', '3', '16']);
});

test('a member starts offline and read-only, with replication stopped', () => {
  for (const name of ['offline_mode', 'super_read_only', 'skip_replica_start'])
    assert.equal(options()[name], 'ON', name);
  for (const name of ['bind_address', 'admin_address']) assert.equal(options()[name], '127.0.0.1');
});

test('commits are synced on primary and replicas, without an asynchronous fallback', () => {
  assert.partialDeepStrictEqual(options(), {
    relay_log_recovery: 'OFF',
    sync_binlog: '1',
    sync_relay_log: '1',
    innodb_flush_log_at_trx_commit: '1',
    rpl_semi_sync_source_wait_no_replica: 'ON',
    rpl_semi_sync_source_wait_point: 'AFTER_SYNC',
    rpl_semi_sync_source_timeout: '315360000000',
  });
});

test('derives the required semi-sync acknowledgments from the number of members', () => {
  const count = (members: number) =>
    options({ members })['rpl_semi_sync_source_wait_for_replica_count'];
  assert.deepEqual([3, 4, 5].map(count), ['1', '1', '2']);
});

test('sets the user option only when mysqld is started by root', () => {
  assert.equal(options({}, 0)['user'], 'root');
  assert.equal(options()['user'], undefined);
});

test('enables TLS only if the member has a certificate', () => {
  const tls = { ca: '/tls/ca.crt', certificate: '/tls/tls.crt', key: '/tls/tls.key' };
  const read = (more: object) =>
    ['tls_version', 'ssl_cert', 'ssl_key', 'clone_ssl_ca'].map((name) => options(more)[name]);
  assert.deepEqual(read({}), ['', undefined, undefined, undefined]);
  assert.deepEqual(read({ tls }), [undefined, '/tls/tls.crt', '/tls/tls.key', '/tls/ca.crt']);
});

test('mysql.config can override only an allowed subset of the options that holdfast sets', () => {
  const names = Object.keys(options({}, 0)).toSorted();
  assert.deepEqual(
    names.filter(
      (name) => whyRefused(name, '+00:00') === undefined && !name.includes('performance_schema_'),
    ),
    `plugin_load_add secure_file_priv mysqlx
    auto_generate_certs tls_version character_set_server collation_server default_time_zone
    log_timestamps log_error_verbosity log_error_suppression_list
    log_bin_trust_function_creators binlog_expire_logs_seconds
    max_binlog_size binlog_row_event_max_size loose_clone_max_data_bandwidth
    max_connections max_prepared_stmt_count thread_cache_size table_open_cache table_definition_cache
    table_open_cache_instances innodb_log_buffer_size innodb_redo_log_capacity
    innodb_use_native_aio innodb_read_io_threads innodb_write_io_threads innodb_page_cleaners
    innodb_purge_threads innodb_buffer_pool_instances key_buffer_size temptable_max_ram
    temptable_max_mmap loose_temptable_use_mmap
    replica_parallel_workers innodb_log_writer_threads innodb_rollback_segments innodb_buffer_pool_dump_pct`
      .split(/\s+/)
      .toSorted(),
  );
});

test('slow_query_log_file is always set, but the slow query log is enabled only if thresholdMs is above 0', () => {
  const read = (thresholdMs: number): readonly (string | undefined)[] => {
    const set = options({ slowLog: { file: '/a #b/slow.log', thresholdMs } });
    return [set['slow_query_log_file'], set['slow_query_log'], set['long_query_time']];
  };
  assert.deepEqual(read(0), ['"/a #b/slow.log"', undefined, undefined]);
  assert.deepEqual(read(250), ['"/a #b/slow.log"', '"ON"', '"0.25"']);
});

test('rejects mysql.performanceSchema: full if the MySQL pod has too little memory for it', () => {
  const full = { mysql: { performanceSchema: 'full' } };
  assert.throws(() => settingsFrom([full]), /mysql.performanceSchema.*at least 878Mi/);
  const { mysql } = settingsFrom([full, { mysql: { resources: { memory: '878Mi' } } }]);
  assert.equal(mysql.performanceSchema, 'full');
});

test('default_time_zone accepts an offset or a known name', () => {
  assert.equal(whyRefused('default_time_zone', 'europe/paris'), undefined);
  assert.match(
    whyRefused('default_time_zone', 'Europe/Pariss') ?? '',
    /unknown time zone.* Europe\/Paris,/,
  );
  for (const zone of ['Europe_Paris', '', "UTC'"])
    assert.match(whyRefused('default_time_zone', zone) ?? '', /unknown time zone/);
  assert.match(whyRefused('loose_default_time_zone', 'UTC') ?? '', /without a prefix/);
  assert.equal(whyRefused('default_time_zone', '-05:00'), undefined);
});

test('rejects mysql.config options that conflict with the mysql.binlogCompatibility setting', () => {
  const withConfig = (config: object): unknown =>
    settingsFrom([{ mysql: { binlogCompatibility: true, config } }]);
  for (const config of [
    { binlog_transaction_compression: true },
    { 'loose-binlog-row-metadata': 'MINIMAL' },
    { binlog_row_value_options: 'PARTIAL_JSON' },
  ])
    assert.throws(() => withConfig(config), /conflicts with mysql.config.\w+: remove that option/);
  withConfig({ binlog_transaction_compression: false, binlog_row_metadata: 'FULL' });
});

test('mysql.config cannot turn off innodb_native_foreign_keys', () => {
  assert.match(whyRefused('loose_innodb_native_foreign_keys', 'OFF') ?? '', /diverge/);
  assert.match(whyRefused('skip_innodb_native_foreign_keys', 'ON') ?? '', /diverge/);
  settingsFrom([{ mysql: { config: { innodb_native_foreign_keys: true } } }]);
});

test('accepts lower_case_table_names only as 0 or 1, and only without an option prefix such as loose_', () => {
  assert.equal(whyRefused('lower_case_table_names', '1'), undefined);
  assert.match(whyRefused('lower_case_table_names', '2') ?? '', /to 0 or 1/);
  assert.match(whyRefused('loose_lower_case_table_names', '1') ?? '', /without a prefix/);
});
