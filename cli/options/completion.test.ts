import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { createProgram } from '../program.ts';
import { candidates } from './completion.ts';

const complete = (...words: readonly string[]): Promise<readonly string[]> =>
  candidates(createProgram(), words);

test('completes the first word with command names', async () => {
  const commands = 'start stop status seed switchover sessions site scale synth'.split(' ');
  assert.deepEqual(await complete('s'), commands);
  assert.deepEqual(await complete('--target', 'kubernetes', 'sta'), ['start', 'status']);
});

test("completes a command's arguments, options and option values", async () => {
  assert.deepEqual(await complete('switchover', ''), ['mysql-0', 'mysql-1', 'mysql-2']);
  assert.deepEqual(await complete('drill', 'mysql-primary-k'), ['mysql-primary-kill']);
  assert.deepEqual(await complete('status', '--j'), ['--json']);
  assert.deepEqual(await complete('status', '--target', ''), ['local', 'kubernetes']);
  assert.deepEqual(await complete('backup', ''), ['list', 'changes', 'adopt', 'remove', 'repair']);
  assert.deepEqual(await complete('backup', 'changes', '--f'), ['--from']);
});

test('completes the argument of holdfast logs with the log names found in the --data directory', async () => {
  const data = temporaryDirectory('holdfast-completion-');
  mkdirSync(join(data, 'logs'));
  writeFileSync(join(data, 'logs/web-7.log'), '');
  assert.deepEqual(await complete('--data', data, 'logs', ''), ['web-7']);
});
