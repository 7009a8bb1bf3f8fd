import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { identify, isAlive, stateOf } from '../../../common/system/processes.ts';
import { Recording } from '../../../dashboard/server/recording.ts';
import type { Stage } from '../scenario.ts';
import type { Stack } from '../stack/stack.ts';
import { end, freeze } from './processes.ts';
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

/** A process with a child, in a group of its own. */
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

/** Without the times at their beginnings. */
const texts = (evidence: readonly string[]): readonly string[] =>
  evidence.map((text) => text.replace(/^\d+ ms: /, ''));

test('a killed process is gone, and what was seen is told in its order', LIMIT, async (t) => {
  const { victim, choose } = await startVictim(t);
  const proof = () => Promise.resolve('Another one runs.');
  const { evidence, firstMs, lastMs } = await end(choose, 'SIGKILL', [proof])(STAGE);
  assert.equal(isAlive(victim), false);
  assert.deepEqual(texts(evidence), [
    `victim (pid ${victim.pid}) received SIGKILL.`,
    'The process exited.',
    'Another one runs.',
  ]);
  assert.equal(firstMs, lastMs);
});

test('a fault without its proof is an error', LIMIT, async (t) => {
  const { choose } = await startVictim(t);
  await assert.rejects(end(choose, 'SIGKILL', [never])(STAGE), /did not happen/);
});

test('a frozen process stands still for the time given, and then goes on', LIMIT, async (t) => {
  const { victim, choose } = await startVictim(t);
  const look = () => Promise.resolve(`It is ${stateOf(victim.pid)}.`);
  const fault = freeze(choose, { forMs: 300, meanwhile: [look] });
  // Timers fire in order, however late.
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

test('a frozen process goes on also when the drill breaks off', LIMIT, async (t) => {
  const { victim, choose } = await startVictim(t);
  await assert.rejects(freeze(choose, { meanwhile: [never] })(STAGE), /did not happen/);
  while (stateOf(victim.pid) !== 'runs') await sleep(5);
});

test('the connections of a frozen process break when somebody ends it', LIMIT, async (t) => {
  const { victim, child, choose } = await startVictim(t);
  let clock = 0;
  const ending = async () => {
    await sleep(50);
    clock = 1;
    process.kill(-victim.pid, 'SIGKILL');
    await once(child, 'exit');
    // The fault's own timer is shorter, so it fires first.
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
});
