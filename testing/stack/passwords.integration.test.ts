import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { writeJson } from '../../common/system/write-json.ts';
import { runCli, startCli } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { OwnStack } from '../../drills/stack/temporary-stack.ts';
import { underLoad } from '../../drills/testing/under-load.ts';
import { requireRunning, requireStatus } from '../../platform/local/commands/running.ts';
import { readSecrets, storedSecrets } from '../../platform/local/stack/data-directory.ts';
import { recordFile } from '../../platform/local/stack/file-store.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import type { Checkpoint } from '../../platform/maintenance/passwords/next.ts';
import { assertRotated } from '../harness/password-rotation.ts';
import { checkOut, requiring } from '../releases/release.ts';
import { slowTest } from '../tiers.ts';

const OPTIONS = { timeout: 1_500_000 };
const STEP_MS = 180_000;

async function install(t: TestContext, checkout?: string) {
  const own = await OwnStack.create({});
  t.after(async () => {
    await own.end();
    own.remove();
  });
  const stack = await own.start(t.signal, checkout);
  const { dataDir } = own;
  const paths = pathsIn(dataDir);
  const before = readSecrets(paths.secrets);
  const record = async () => (await recordFile(dataDir).read()).value;
  return {
    own,
    stack,
    paths,
    record,
    holdfast: (...args: string[]) => runCli([...args, '--data', dataDir]),
    /** Starts `holdfast passwords change`, and kills it once it has printed `text`. */
    requestUntil: async (text: string, main?: string) => {
      const { child, output } = startCli(['passwords', 'change', '--data', dataDir], {}, main);
      await waitFor(text, async () => output().includes(text), STEP_MS);
      child.kill('SIGKILL');
    },
    finished: async () => {
      await waitFor('the end', async () => Boolean((await record())?.outcome), STEP_MS);
      assert.equal((await record())?.outcome?.reason, 'All passwords were changed.');
      await assertRotated(await requireStatus(dataDir), before);
      for (const [key, secret] of Object.entries(storedSecrets(paths.secrets)))
        assert.ok(!key.startsWith('next.') && !readFileSync(paths.operation).includes(secret), key);
    },
  };
}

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

slowTest(
  'finishes a password rotation that was interrupted under release 0.3.0',
  requiring('033fbba'),
  async (t) => {
    const checkout = await checkOut('033fbba');
    const { own, paths, holdfast, requestUntil, finished } = await install(t, checkout);
    await requestUntil('restarting', join(checkout, 'cli/main.ts'));
    const root = storedSecrets(paths.secrets)['next.root'];
    assert.match((await holdfast('passwords', 'change')).stderr, /older release.*Stop and start/);
    await own.end();
    await own.start(t.signal);
    await finished();
    assert.equal(storedSecrets(paths.secrets)['root'], root);
  },
);
