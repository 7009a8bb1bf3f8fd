import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import manifest from '../package.json' with { type: 'json' };
import { temporaryDirectory } from '../testing/harness/directory.ts';

const GUARD = join(import.meta.dirname, 'preload.cjs');

function guarded(guard: string, version: string) {
  const program = `Object.defineProperty(process.versions, 'node', { value: ${JSON.stringify(version)} }); require(${JSON.stringify(guard)}); process.stdout.write('went on')`;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['-e', program], {
    encoding: 'utf8',
  });
  return { status, stdout, stderr };
}

test('exits with upgrade instructions on a Node version before 26', () => {
  assert.deepEqual(guarded(GUARD, '24.11.0'), {
    status: 1,
    stdout: '',
    stderr:
      'holdfast needs Node.js 26 or later, and this is 24.11.0. Install it from https://nodejs.org.\n',
  });
  assert.deepEqual(guarded(GUARD, '26.0.0'), { status: 0, stdout: 'went on', stderr: '' });
});

test('exits with install instructions when dependencies are missing', () => {
  const directory = temporaryDirectory('holdfast-node-');
  mkdirSync(join(directory, 'common'));
  cpSync(GUARD, join(directory, 'common/preload.cjs'));
  assert.deepEqual(guarded(join(directory, 'common/preload.cjs'), '26.0.0'), {
    status: 1,
    stdout: '',
    stderr: 'The dependencies are not installed. Run npm ci first.\n',
  });
});

test('every npm script that starts Node checks the Node version', () => {
  const unguarded = Object.entries(manifest.scripts).filter(
    ([, script]) =>
      script.startsWith('node ') &&
      !/^node (-r .\/common\/preload|cli\/holdfast|packaging\/\w+)\.cjs\b/.test(script),
  );
  assert.deepEqual(unguarded, []);
});
