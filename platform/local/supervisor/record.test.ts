import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { readRecord, writeRecord } from './record.ts';

let path = '';
before(() => (path = join(temporaryDirectory('holdfast-record-'), 'supervisor.json')));

const PROCESS = {
  pid: 8,
  born: 'b/2',
  name: 'mysql-0',
  kind: 'mysql',
  program: '/usr/sbin/mysqld',
} as const;
const RECORD = {
  supervisor: { pid: 7, born: 'b/1' },
  statusPort: 18_070,
  processes: [PROCESS],
} as const;

test('reads back a written supervisor.json, and returns undefined if the file is missing', () => {
  assert.equal(readRecord(path), undefined);
  writeRecord(path, RECORD);
  assert.deepEqual(readRecord(path), RECORD);
});

test('treats a supervisor.json that was truncated by a power loss as absent', () => {
  for (const text of ['', '{"superv', '\0\0']) {
    writeFileSync(path, text);
    assert.equal(readRecord(path), undefined);
  }
});

test('reports an error if supervisor.json is a directory', () => {
  rmSync(path, { force: true });
  mkdirSync(path);
  assert.throws(() => readRecord(path), {
    name: 'Problem',
    message: `Reading the process list in ${path} failed: a directory exists where a file is expected. Move it, or choose another directory.`,
  });
});
