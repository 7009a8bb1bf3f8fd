import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import manifest from '../package.json' with { type: 'json' };
import { temporaryDirectory } from '../testing/harness/directory.ts';
import { ROOT } from './paths.ts';

const GUARD = join(import.meta.dirname, 'node-24.cjs');

function guarded(guard: string, version: string) {
  const program = `Object.defineProperty(process.versions, 'node', { value: ${JSON.stringify(version)} }); require(${JSON.stringify(guard)}); process.stdout.write('went on')`;
  const { status, stdout, stderr } = spawnSync(process.execPath, ['-e', program], {
    encoding: 'utf8',
  });
  return { status, stdout, stderr };
}

test('exits with upgrade instructions on a Node version before 24', () => {
  assert.deepEqual(guarded(GUARD, '20.20.2'), {
    status: 1,
    stdout: '',
    stderr:
      'This script needs Node 24 or newer, and this is Node 20.20.2. Run npm ci without --omit, which installs Node 24 on macOS and on Linux with glibc, or install it yourself.\n',
  });
  assert.deepEqual(guarded(GUARD, '24.0.0'), { status: 0, stdout: 'went on', stderr: '' });
});

test('exits with install instructions when dependencies are missing', () => {
  const directory = temporaryDirectory('holdfast-node-');
  mkdirSync(join(directory, 'common'));
  cpSync(GUARD, join(directory, 'common/node-24.cjs'));
  assert.deepEqual(guarded(join(directory, 'common/node-24.cjs'), '24.0.0'), {
    status: 1,
    stdout: '',
    stderr: 'The dependencies are not installed. Run npm ci first.\n',
  });
});

test('every npm script that starts Node checks the Node version', () => {
  const unguarded = Object.entries(manifest.scripts).filter(
    ([, script]) =>
      script.startsWith('node ') &&
      !/^node (-r .\/common\/node-24|cli\/holdfast|packaging\/\w+)\.cjs\b/.test(script),
  );
  assert.deepEqual(unguarded, []);
});

test('package-lock.json marks the Linux Node binaries as requiring glibc', () => {
  // Without the lock file's `libc` entries, npm on Alpine would install Node binaries that cannot
  // run and that shadow the system's Node. `npm update` removes the entries, so restore them
  // manually.
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')) as {
    readonly packages: Readonly<Record<string, { readonly libc?: readonly string[] }>>;
  };
  const libc = Object.entries(packages).flatMap(([name, { libc }]) =>
    name.startsWith('node_modules/node-linux-') ? [libc] : [],
  );
  assert.deepEqual(libc, [['glibc'], ['glibc']]);
});
