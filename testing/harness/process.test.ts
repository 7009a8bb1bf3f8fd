import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

for (const wait of ['server.ended', "server.kill('SIGTERM')"]) {
  test(`awaiting ${wait} keeps the event loop alive`, () => {
    const program = `
      import { ServerProcess, startGuardian } from '${import.meta.resolve('./process.ts')}';
      const server = new ServerProcess(startGuardian('wait'), '/dev/null');
      server.spawn(['sleep', '0.3'], {});
      await ${wait};
      console.log('ended');`;
    const args = ['--input-type=module', '--eval', program];
    const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8', timeout: 30_000 });
    assert.equal(stdout, 'ended\n');
  });
}
