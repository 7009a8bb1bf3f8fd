import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { loadLocalConfig } from './config.ts';
import { storeCounts, withCounts, withScaledCounts } from './scaled-counts.ts';

const directory = temporaryDirectory('holdfast-counts-');
const file = join(directory, 'scale.json');

const load = (...set: string[]) =>
  withScaledCounts(loadLocalConfig({ env: {}, directory, set }), directory);

test('a process count set with holdfast scale overrides its setting, such as web.replicas, until that setting is edited', () => {
  storeCounts(withCounts(load(), { web: 5, redis: 4 }), directory);
  assert.deepEqual(load().counts, { web: 5, edge: 2, redis: 4, sentinel: 3, reader: 0 });
  assert.deepEqual(load().effective.get('web.replicas'), { value: 5, source: 'holdfast scale' });

  const changed = load('web.replicas=3');
  assert.deepEqual(changed.counts, { web: 3, edge: 2, redis: 4, sentinel: 3, reader: 0 });
  storeCounts(changed, directory);
  assert.deepEqual(load().counts, { web: 2, edge: 2, redis: 4, sentinel: 3, reader: 0 });

  storeCounts(withCounts(load(), { redis: 3 }), directory);
  assert.equal(existsSync(file), false);
});

test("a database-only stack stores its number of readers, and keeps the API's counts", () => {
  storeCounts(withCounts(load(), { web: 5 }), directory);
  storeCounts(withCounts(load('databaseOnly=true'), { reader: 2 }), directory);
  assert.equal(load('databaseOnly=true').settings.readers.replicas, 2);
  assert.equal(load('databaseOnly=true', 'readers.replicas=1').counts.reader, 1);
  assert.equal(load().counts.web, 5);
});

test('a manually edited scale.json is accepted with a byte order mark, but rejected if it is malformed or a count is too low', () => {
  writeFileSync(file, '\uFEFF{ "web": { "count": 4, "setting": 2 } }\r\n');
  assert.equal(load().counts.web, 4);
  for (const text of ['{', '[]', '{ "web": { "count": "4", "setting": 2 } }']) {
    writeFileSync(file, text);
    assert.throws(load, /scale\.json is corrupt\. Delete it/);
  }
  writeFileSync(file, '{ "web": { "count": 1, "setting": 2 } }');
  assert.throws(load, /web\.replicas \(holdfast scale\): 1 is not highly available/);
});
