import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { lastLines, readFrom } from './logs.ts';

test('lastLines also reads the rotated file if the current log is too short', () => {
  const directory = temporaryDirectory('holdfast-logs-');
  const path = join(directory, 'web-0.log');
  writeFileSync(path, 'three\nfour\n');
  assert.equal(lastLines(path, 100), 'three\nfour\n');
  writeFileSync(`${path}.1`, 'one\ntwo\n');
  assert.equal(lastLines(path, 3), 'two\nthree\nfour\n');
  assert.equal(lastLines(path, 1), 'four\n');
});

test('rereads a log from the start after it was truncated', () => {
  const directory = temporaryDirectory('holdfast-logs-');
  const path = join(directory, 'web-0.log');
  writeFileSync(path, 'one\ntwo\n');
  const first = readFrom(path, 4);
  assert.deepEqual([first.bytes.toString(), first.offset], ['two\n', 8]);
  writeFileSync(path, 'x\n');
  const second = readFrom(path, first.offset);
  assert.deepEqual([second.bytes.toString(), second.offset], ['x\n', 2]);
});
