import assert from 'node:assert/strict';
import { writeJson } from '../../common/system/write-json.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { underLoad } from '../../drills/testing/under-load.ts';
import { requireRunning } from '../../platform/local/commands/running.ts';
import type { Checkpoint } from '../../platform/maintenance/passwords/next.ts';
import { slowTest } from '../tiers.ts';
import { install, STEP_MS } from './fixtures/rotation.ts';

const OPTIONS = { timeout: 1_500_000 };

slowTest(
  'a password rotation finishes although the supervisor is killed at each step',
  OPTIONS,
  async (t) => {
    const { own, paths, record, requestUntil, finished } = await install(t);
    await requestUntil('generating');
    let started: Promise<unknown> = Promise.resolve();
    for (const step of ['add', 'publish', 'web-0', 'operator', 'switch over', 'revoke']) {
      const completed = async () => {
        const checkpoint: Partial<Checkpoint> = (await record())?.checkpoint ?? {};
        return checkpoint.completed ?? [];
      };
      await waitFor(step, async () => (await completed()).includes(step), STEP_MS);
      process.kill(requireRunning(own.dataDir).supervisor.pid, 'SIGKILL');
      await own.end();
      // Simulate the worst case: the step has taken effect, but is missing from the checkpoint.
      const checkpoint = { completed: (await completed()).filter((one) => one !== step) };
      writeJson(paths.operation, { ...(await record()), checkpoint });
      started = own.start(t.signal);
      // Ignore a failed start, because the test may kill the supervisor again before the stack is
      // healthy.
      started.catch(() => undefined);
    }
    await started;
    await finished();
  },
);

slowTest(
  'a password rotation blocks other maintenance operations, but holdfast reload is eventually allowed if the rotation is stalled by a paused operator',
  OPTIONS,
  async (t) => {
    const { stack, holdfast, requestUntil, finished } = await install(t);
    await holdfast('pause');
    await requestUntil('waiting: the operator is paused');
    const shown = /The passwords operation is in progress \(waiting: the operator is paused\)/;
    assert.match((await holdfast('reload')).stderr, shown);
    assert.match((await holdfast('upgrade-mysql', '--yes')).stderr, shown);
    assert.match((await holdfast('status')).stdout, shown);
    await waitFor('a reload', async () => (await holdfast('reload')).code === 0, STEP_MS, 5000);
    await underLoad(t, { stack }, async () => {
      await holdfast('resume');
      for (const step of ['adding', 'restarting', 'updating web-0']) await requestUntil(step);
      await finished();
    });
  },
);
