import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { missingForPreload } from '../harness/preload.ts';
import { Clocks } from './clocks.ts';

const missing = missingForPreload();
const LIMIT = { timeout: 60_000, skip: missing !== undefined && `requires ${missing}` };

/** For each line of input: prints the wall clock and the monotonic clock, in milliseconds. */
const PROGRAM = `require('node:readline').createInterface(process.stdin).on('line', () =>
  setTimeout(() => console.log(Date.now(), performance.now()), 10));`;

const inHours = (ms: number): number => Math.round(ms / 3_600_000) + 0;

test(
  'shifts the wall clock of a running process without affecting its timers',
  LIMIT,
  async (t) => {
    const directory = temporaryDirectory('holdfast-clocks-');
    const clocks = await Clocks.open(directory, ['mysql-0']);
    const child = spawn(process.execPath, ['-e', PROGRAM], {
      cwd: join(directory, 'mysql-0'),
      stdio: ['pipe', 'pipe', 'inherit'],
      env: { ...process.env, LD_PRELOAD: clocks.library },
    });
    t.after(() => child.kill('SIGKILL'));
    const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
    for (const hours of [0, 1, -1, 0]) {
      clocks.set('mysql-0', hours * 3600);
      child.stdin.write('\n');
      const [now = NaN, uptimeMs = NaN] = String((await lines.next()).value)
        .split(' ')
        .map(Number);
      assert.deepEqual([inHours(now - Date.now()), inHours(uptimeMs)], [hours, 0]);
    }
  },
);
