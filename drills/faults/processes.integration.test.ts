import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { identify, isAlive, stateOf } from '../../common/system/processes.ts';
import { Recording } from '../../dashboard/server/recording.ts';
import type { Stage } from '../scenario.ts';
import type { Stack } from '../stack/stack.ts';
import { endProcess, freeze } from './processes.ts';
import type { Victim } from './victims.ts';

const LIMIT = { timeout: 20_000, skip: process.platform !== 'linux' };
const STAGE: Stage = {
  stack: {} as Stack,
  own: null,
  now: () => performance.now(),
  signal: new AbortController().signal,
  note: () => undefined,
  recording: new Recording(),
};

/** Starts a process that has a child, in a new process group. */
async function startVictim(t: TestContext) {
  const script = 'sleep 60 & echo ready; wait';
  const child = spawn('sh', ['-c', script], {
    detached: true,
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  await once(child.stdout, 'data');
  const identity = identify(child.pid ?? 0);
  assert.ok(identity !== undefined);
  t.after(() => isAlive(identity) && process.kill(-identity.pid, 'SIGKILL'));
  const victim: Victim = { ...identity, name: 'victim' };
  return { victim, child, choose: async () => victim };
}

const never = () => Promise.reject(new Error('It did not happen.'));

/** Strips the leading timestamp from each line of evidence. */
const texts = (evidence: readonly string[]): readonly string[] =>
  evidence.map((text) => text.replace(/^\d+ ms: /, ''));

test(
  "endProcess() kills the process, and its evidence lists the signal, then the exit, then the result of the caller's check",
  LIMIT,
  async (t) => {
    const { victim, choose } = await startVictim(t);
    const effect = () => Promise.resolve('Another one runs.');
    const { evidence, firstMs, lastMs } = await endProcess(choose, 'SIGKILL', [effect])(STAGE);
    assert.equal(isAlive(victim), false);
    assert.deepEqual(texts(evidence), [
      `victim (pid ${victim.pid}) received SIGKILL.`,
      'The process exited.',
      'Another one runs.',
    ]);
    assert.equal(firstMs, lastMs);
  },
);

test(
  "injecting a fault throws if the check for the fault's expected effect fails",
  LIMIT,
  async (t) => {
    const { choose } = await startVictim(t);
    await assert.rejects(endProcess(choose, 'SIGKILL', [never])(STAGE), /did not happen/);
  },
);

test('freeze() stops the process for the given time, and then resumes it', LIMIT, async (t) => {
  const { victim, choose } = await startVictim(t);
  const describeState = () => Promise.resolve(`It is ${stateOf(victim.pid)}.`);
  const fault = freeze(choose, { forMs: 300, meanwhile: [describeState] });
  // Timers fire in order even on a slow machine, so this one fires before the freeze ends.
  const midway = sleep(150, 'still frozen');
  const ended = fault({ ...STAGE, now: () => 0 });
  assert.equal(await Promise.race([midway, ended]), 'still frozen');
  const { evidence } = await ended;
  assert.deepEqual(texts(evidence).slice(1), [
    'It is stopped.',
    'The process was resumed (SIGCONT).',
  ]);
  while (stateOf(victim.pid) !== 'runs') await sleep(5);
});

test('freeze() resumes the process even when the drill throws', LIMIT, async (t) => {
  const { victim, choose } = await startVictim(t);
  await assert.rejects(freeze(choose, { meanwhile: [never] })(STAGE), /did not happen/);
  while (stateOf(victim.pid) !== 'runs') await sleep(5);
});

test(
  'if a frozen process is killed, the period in which the drill tolerates failures of its connections ends when it exits',
  LIMIT,
  async (t) => {
    const { victim, child, choose } = await startVictim(t);
    let clock = 0;
    const ending = async () => {
      await sleep(50);
      clock = 1;
      process.kill(-victim.pid, 'SIGKILL');
      await once(child, 'exit');
      // Give freeze(), which polls every 20 ms, time to notice the exit before the fake clock
      // advances.
      await sleep(50);
      clock = 2;
      return 'The supervisor ended it.';
    };
    const stage = { ...STAGE, now: () => clock };
    const damage = await freeze(choose, { meanwhile: [ending] })(stage);
    assert.deepEqual(texts(damage.evidence).slice(1), [
      'The supervisor ended it.',
      'The supervisor terminated the frozen process.',
    ]);
    assert.equal(damage.broken?.untilMs, 1);
  },
);
