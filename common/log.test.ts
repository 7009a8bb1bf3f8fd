import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';

const PROGRAM = `
  const { createLog } = await import(${JSON.stringify(join(import.meta.dirname, 'log.ts'))});
  const log = createLog('test', 'info');
  log.info('a');
  log.info('b');
  await new Promise((resolve) => setTimeout(resolve, 100));
  log.info('c');
  log.fatal('d');
  process.exit(3);`;

const run = (output: 'pipe' | number) =>
  spawnSync(process.execPath, ['--input-type=module', '-e', PROGRAM], {
    stdio: ['ignore', output, 'inherit'],
    encoding: 'utf8',
    timeout: 60_000,
  });

test('writes every line before the process exits', () => {
  const lines = run('pipe').stdout.trim().split('\n');
  const messages = lines.map((line) => (JSON.parse(line) as { msg: string }).msg);
  assert.deepEqual(messages.toSorted(), ['a', 'b', 'c', 'd']);
});

test(
  'a full disk neither ends nor hangs the process',
  { skip: !existsSync('/dev/full') && 'needs /dev/full' },
  () => {
    const full = openSync('/dev/full', 'w');
    const { status } = run(full);
    closeSync(full);
    assert.equal(status, 3);
  },
);
