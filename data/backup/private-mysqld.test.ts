import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { memberDirectory } from '../../common/servers/mysql/files.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { endLeftMysqld } from './private-mysqld.ts';

test('kills a leftover temporary mysqld, but not a process that reused its PID', async (t) => {
  const directory = memberDirectory(temporaryDirectory('holdfast-private-'));
  endLeftMysqld(directory);
  const startAndEnd = async (argument: string): Promise<ChildProcess> => {
    const script = 'console.log(); setTimeout(() => {}, 60_000)';
    const child = spawn(process.execPath, ['-e', script, '--', argument]);
    t.after(() => child.kill('SIGKILL'));
    // Wait for output instead of the 'spawn' event, which can fire before /proc shows the command
    // line.
    await once(child.stdout, 'data');
    writeFileSync(join(directory.root, 'private-mysqld.pid'), String(child.pid));
    endLeftMysqld(directory);
    return child;
  };
  const other = await startAndEnd('another');
  const left = await startAndEnd(`--defaults-file=${directory.settings}`);
  assert.deepEqual(await once(left, 'exit'), [null, 'SIGKILL']);
  assert.deepEqual([other.exitCode, other.signalCode], [null, null]);
});
