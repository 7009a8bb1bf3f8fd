import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveSettings, settingsFrom } from '../common/config/settings.ts';
import { mysqlFiles } from './components/mysql.ts';

const NAMES = [
  'innodb_buffer_pool_size',
  'innodb_redo_log_capacity',
  'table_open_cache',
  'temptable_max_ram',
  'innodb_read_io_threads',
];

function sizes(memory, size, more = {}) {
  const settings = settingsFrom([{ mysql: { resources: { memory }, storage: { size }, ...more } }]);
  const file = mysqlFiles(settings)['my.cnf'];
  return NAMES.map((name) => new RegExp(`^${name} = (.*)$`, 'm').exec(file)[1]).join(' ');
}

test("MySQL's buffer and cache sizes scale with the pod's memory", () => {
  assert.equal(sizes('768Mi', '2Gi'), '128M 64M 400 16M 2');
  assert.equal(sizes('8Gi', '100Gi'), '4096M 1024M 4096 256M 8');
  assert.equal(sizes('64Gi', '1000Gi'), '32768M 4096M 16384 1024M 32');
});

test("a member with 64 GiB of memory keeps MySQL's defaults for rollback segments and log writer threads", () => {
  const options = (memory) =>
    mysqlFiles(settingsFrom([{ mysql: { resources: { memory } } }]))['my.cnf'].match(
      /(?:rollback_segments|log_writer_threads) = .*/g,
    );
  assert.deepEqual(options('768Mi'), ['log_writer_threads = OFF', 'rollback_segments = 16']);
  assert.deepEqual(options('64Gi'), ['rollback_segments = 128']);
});

test("the limits on connections and prepared statements scale with the pod's memory limit", () => {
  const limits = (mysql) =>
    mysqlFiles(settingsFrom([{ mysql }]))['my.cnf'].match(
      /(?<=^max_(?:connections|prepared_stmt_count) = ).*/gm,
    );
  assert.deepEqual(limits({}), ['1400', '28000']);
  assert.deepEqual(limits({ burstMemoryMiB: 64 }), ['300', '16382']);
  assert.deepEqual(limits({ resources: { memory: '8Gi' } }), ['2600', '52000']);
  assert.deepEqual(limits({ resources: { memory: '64Gi' } }), ['10000', '200000']);
});

test('the redo log stays small on a small volume', () => {
  assert.equal(sizes('8Gi', '2Gi'), '4096M 64M 4096 256M 8');
});

test("with an explicit mysql.bufferPoolMiB, MySQL's other caches shrink to fit the remaining memory", () => {
  assert.equal(sizes('8Gi', '100Gi', { bufferPoolMiB: 7700 }), '7700M 1024M 400 16M 8');
});

test('the default buffer pool size leaves enough memory for performanceSchema: full', () => {
  for (let memory = 878; memory < 1400; memory += 73)
    assert.doesNotThrow(() => sizes(`${memory}Mi`, '2Gi', { performanceSchema: 'full' }));
});

test('mysql.resources.memory does not affect the buffer pool of a local member', () => {
  const layers = [{ source: 'file', values: { 'mysql.resources.memory': '64Gi' } }];
  const pool = (platform) => resolveSettings(layers, platform).effective.get('mysql.bufferPoolMiB');
  assert.deepEqual(pool('local'), { value: 96, source: 'default' });
  assert.deepEqual(pool('kubernetes'), { value: 32_768, source: 'mysql.resources.memory' });
});
