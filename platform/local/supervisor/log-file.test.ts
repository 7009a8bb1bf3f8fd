import assert from 'node:assert/strict';
import { closeSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { olderPart, openLog, rotateLog } from './log-file.ts';

test('rotates an oversized log file while a process keeps writing to the file', (t) => {
  const directory = temporaryDirectory('holdfast-log-');
  const path = join(directory, 'web-0.log');
  const file = openLog(path);
  t.after(() => closeSync(file));
  writeSync(file, 'first\n');
  assert.equal(rotateLog(path, 6), false);
  writeSync(file, 'second\n');
  assert.equal(rotateLog(path, 6), true);
  writeSync(file, 'third\n');
  assert.equal(readFileSync(path, 'utf8'), 'third\n');
  assert.equal(readFileSync(olderPart(path), 'utf8'), 'first\nsecond\n');
});

test('does not rotate a log that does not exist yet', () => {
  assert.equal(rotateLog('/nowhere/web-0.log', 0), false);
});
