import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { memberStateIn, oomProblemOf, readMemberState } from './member-state.ts';

test(
  "reads a mysqld's phase from its log, and its file I/O from /proc",
  { skip: process.platform !== 'linux' && 'needs Linux' },
  async (t) => {
    const directory = temporaryDirectory('holdfast-member-state-');
    const own = {
      log: join(directory, 'log'),
      pause: join(directory, 'paused'),
      problem: join(directory, 'problem'),
      process: `server-${process.pid}`,
    };
    const read = () =>
      memberStateIn(execFileSync('sh', ['-c', readMemberState(own)], { encoding: 'utf8' }));
    const script =
      'fs.readSync(fs.openSync("/dev/zero"), Buffer.alloc(5e7)); console.log(); process.stdin.resume()';
    const server = spawn(process.execPath, ['-e', script], { argv0: own.process });
    t.after(() => server.kill());
    await once(server.stdout, 'data');

    writeFileSync(own.log, '[System] [MY-013576] [InnoDB] InnoDB initialization has started.\n');
    const { phase, ioBytes = 0 } = read().progress ?? {};
    assert.deepEqual([phase, Math.floor(ioBytes / 1e7)], ['starting', 5]);
    appendFileSync(own.log, '[System] [MY-010931] [Server] mysqld: ready for connections.\n');
    assert.deepEqual(read(), {});
    appendFileSync(own.log, '[System] [MY-013172] [Server] Received SHUTDOWN from user\n');
    assert.equal(read().progress?.phase, 'stopping');

    writeFileSync(own.pause, '');
    assert.equal(read().isPaused, undefined);
    server.kill();
    await once(server, 'exit');
    assert.deepEqual(read(), { isPaused: true });
    rmSync(own.pause);
    writeFileSync(own.problem, 'has damaged data');
    assert.deepEqual(read(), { problem: 'has damaged data' });
  },
);

test('an OOM kill is the problem of a pod until the container is ready again', () => {
  const container = { name: 'mysql', image: '', imageID: '', restartCount: 1, ready: false };
  const after = (reason: string) => ({
    ...container,
    lastState: { terminated: { exitCode: 137, reason } },
  });
  assert.match(oomProblemOf([after('OOMKilled')]).problem ?? '', /container mysql was OOM-killed/);
  assert.deepEqual(oomProblemOf([{ ...after('OOMKilled'), ready: true }, after('Error')]), {});
});
