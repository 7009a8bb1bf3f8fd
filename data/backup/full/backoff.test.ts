import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { Backoff } from './backoff.ts';

function killDuringBackup(directory: string) {
  const script = `import { Backoff } from ${JSON.stringify(import.meta.resolve('./backoff.ts'))};
    await new Backoff(process.argv[1]).attempt(async () => process.kill(process.pid, 'SIGKILL'));`;
  const child = spawnSync(process.execPath, ['--input-type=module', '-e', script, directory]);
  assert.equal(child.signal, 'SIGKILL', String(child.stderr));
}

test('the delay of a full backup keeps growing while each attempt gets the process killed', async (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  const directory = temporaryDirectory('holdfast-retries-');
  const delayOf = (retries: Backoff) => {
    const from = Date.now();
    while (!retries.isDue) t.mock.timers.tick(1000);
    return (Date.now() - from) / 1000;
  };
  for (const seconds of [0, 20, 40]) {
    killDuringBackup(directory);
    assert.equal(delayOf(new Backoff(directory)), seconds);
  }
  const retries = new Backoff(directory);
  assert.match(retries.killedProblem ?? '', /failed 3 times.* backup\.resources\.memory/);

  await retries.attempt(async () => undefined);
  assert.equal(new Backoff(directory).killedProblem, undefined);
  for (const seconds of [10, 20, 40, 80, 160, 320, 600, 600]) {
    await assert.rejects(retries.attempt(() => Promise.reject(new Error('failed'))));
    assert.equal(delayOf(retries), seconds);
  }
  assert.equal(new Backoff(directory).isDue, true);
});
