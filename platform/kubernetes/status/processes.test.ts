import assert from 'node:assert/strict';
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { commandLine } from '../../../common/system/processes.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { delayedKillScript, findScript, killScript } from './processes.ts';

const LIMIT = { timeout: 20_000, skip: process.platform !== 'linux' };

/** Starts a process with `word` as its argv[0]. */
async function victim(t: TestContext, word: string): Promise<ChildProcess> {
  const child = spawn('sleep', ['60'], { argv0: word, stdio: 'ignore' });
  t.after(() => child.kill('SIGKILL'));
  // Polls /proc, because the 'spawn' event can fire before the new command line is visible there.
  await waitFor('the command line', () => commandLine(child.pid ?? 0).startsWith(word));
  return child;
}

const sh = (script: string): string =>
  execFileSync('sh', ['-c', script], { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });

test(
  'findScript finds a process by matching only the first word of its command line',
  LIMIT,
  async (t) => {
    const child = await victim(t, 'holdfast-test-found');
    assert.equal(sh(findScript('holdfast-test-fou*')).trim(), String(child.pid));
    assert.throws(() => sh(findScript('holdfast-test-nobody')), /No such process runs here\./);
  },
);

test(
  'killScript kills a process immediately, and delayedKillScript only after the given delay',
  LIMIT,
  async (t) => {
    const now = await victim(t, 'holdfast-test-now');
    const later = await victim(t, 'holdfast-test-later');
    const ended = [now, later].map((child) => once(child, 'exit'));
    sh(killScript('holdfast-test-now'));
    assert.deepEqual(await ended[0], [null, 'SIGKILL']);
    sh(delayedKillScript('holdfast-test-later', 1));
    await sleep(100);
    assert.equal(later.exitCode ?? later.signalCode, null);
    assert.deepEqual(await ended[1], [null, 'SIGKILL']);
  },
);
