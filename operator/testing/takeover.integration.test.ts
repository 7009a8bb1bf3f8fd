import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { epochOf, textsOf, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import type { MemberControl } from '../mysql/control.ts';
import { checkNothingLost, startLoad, type Load } from './load.ts';
import { cluster, operator } from './shared-cluster.ts';
import { spawnOperator, type OperatorProcess } from './spawn-operator.ts';

const LIMIT = { timeout: 150_000 };

await operator.stop();

/** Starts a new operator to repair the cluster, and asserts that no acknowledged write is lost. */
async function nothingLost(load: Load): Promise<void> {
  const operator = cluster.operate('last');
  await checkNothingLost(cluster, operator, load);
  await operator.stop();
}

const settled = async (operator: OperatorProcess): Promise<string> => {
  await waitFor(
    'the cluster to be healthy',
    async () => (await operator.status())?.situation === 'healthy',
    { ...STRICT, timeoutMs: 60_000 },
  );
  return (await operator.status())?.primary ?? '';
};

test(
  'when an operator dies during a failover, the next operator finishes the failover',
  LIMIT,
  async () => {
    const load = startLoad(cluster, 2);
    for (const statements of [1, 4, 7, 9, 12, 15]) {
      const mortal = cluster.operate(`dies after ${statements}`);
      const old = await waitUntilHealthy(mortal, 60_000);
      let left = statements;
      const controls = mortal.context.controls as Map<string, MemberControl>;
      for (const [name, control] of controls) {
        controls.set(
          name,
          control.guardedBy(() => {
            left -= 1;
            if (left < 0) throw new Error('the operator is dead');
          }),
        );
      }
      await cluster.member(old).kill('SIGKILL');
      await waitFor('it to die', () => left < 0, {
        ...STRICT,
        why: () => JSON.stringify(mortal.loop.decided),
      });
      await mortal.stop();
      const heir = cluster.operate('heir');
      await load.more(10, { timeoutMs: 30_000, why: () => `${statements}: ${textsOf(heir)}` });
      await heir.stop();
    }
    await nothingLost(load);
  },
);

test(
  'only one of two operators is active, and the standby takes over when the active operator is killed',
  LIMIT,
  async () => {
    const load = startLoad(cluster, 2);
    const first = await spawnOperator(cluster, 'first');
    await settled(first);
    const second = await spawnOperator(cluster, 'second');
    await load.more();
    assert.deepEqual(
      [(await first.status())?.acting, (await second.status())?.acting],
      [true, false],
    );
    const old = (await first.status())?.primary ?? '';
    await cluster.member(old).kill('SIGKILL');
    first.kill('SIGKILL');
    await first.ended;
    await waitFor('the second to act', async () => (await second.status())?.acting === true, {
      ...STRICT,
      timeoutMs: 10_000,
    });
    await waitFor(
      'another primary',
      async () => ![old, null, undefined].includes((await second.status())?.primary),
      { ...STRICT, timeoutMs: 10_000 },
    );
    second.kill('SIGTERM');
    await second.ended;
    await nothingLost(load);
  },
);

test(
  'an operator that was frozen during a failover takes no further action when it resumes',
  LIMIT,
  async () => {
    const load = startLoad(cluster, 2);
    const sleeper = await spawnOperator(cluster, 'sleeper');
    const old = await settled(sleeper);
    await cluster.member(old).kill('SIGKILL');
    await new Promise((resolve) => setTimeout(resolve, 30));
    sleeper.kill('SIGSTOP');
    const other = cluster.operate('other');
    await waitFor('the other to act', () => other.context.locks.leads, {
      ...STRICT,
      timeoutMs: 40_000,
    });
    const primary = await waitUntilHealthy(other, 60_000);
    const epoch = epochOf(other);
    sleeper.kill('SIGCONT');
    await waitFor(
      'the sleeper to stand by',
      async () => (await sleeper.status())?.acting === false,
      STRICT,
    );
    await new Promise((resolve) => setTimeout(resolve, 1500));
    assert.equal(await waitUntilHealthy(other), primary);
    assert.equal(epochOf(other), epoch);
    sleeper.kill('SIGKILL');
    await sleeper.ended;
    await other.stop();
    await nothingLost(load);
  },
);
