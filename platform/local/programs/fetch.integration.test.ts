import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { hasApt } from './apt.ts';

const LIMIT = { timeout: 180_000, skip: hasApt() ? false : 'this machine has no apt' };
const SCRIPT = `
  import { fetchProducts } from ${JSON.stringify(join(import.meta.dirname, 'fetch.ts'))};
  const options = { cacheDir: process.argv[1], report: ({ text }) => console.log(text) };
  const fetched = await fetchProducts({ nginx: ['nginx'] }, options);
  console.log('version ' + fetched.get('nginx').nginx.version);
`;
/**
 * If the tests run as root, downloads run as the user `nobody`, to verify that they need no
 * privileges.
 */
const NOBODY = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
const children: ChildProcess[] = [];
let cacheDir = '';

before(() => {
  cacheDir = temporaryDirectory('holdfast-fetch-');
  chmodSync(cacheDir, 0o777);
});
after(() => {
  for (const child of children) child.kill('SIGKILL');
});

/** Runs a download in a child process. */
function fetching(directory = cacheDir): {
  readonly child: ChildProcess;
  readonly output: () => string;
  readonly ended: Promise<number | null>;
} {
  const env = { ...process.env, HOME: directory };
  const child = spawn(process.execPath, ['--input-type=module', '-e', SCRIPT, directory], {
    stdio: ['ignore', 'pipe', 'pipe'],
    env,
    ...NOBODY,
  });
  children.push(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text: Buffer) => (output += text.toString()));
  return {
    child,
    output: () => output,
    ended: new Promise((resolve) => child.once('close', resolve)),
  };
}

test(
  'after a download of nginx is killed while unpacking, two concurrent retries both succeed without root',
  LIMIT,
  async () => {
    const first = fetching();
    while (!first.output().includes('unpacking')) {
      assert.equal(first.child.exitCode, null, first.output());
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    first.child.kill('SIGKILL');
    await first.ended;
    assert.equal(existsSync(join(cacheDir, 'programs', 'nginx')), false);

    const both = [fetching(), fetching()];
    assert.deepEqual(
      await Promise.all(both.map(({ ended }) => ended)),
      [0, 0],
      both.map(({ output }) => output()).join('\n'),
    );
    const outputs = both.map(({ output }) => output());
    assert.ok(outputs.every((output) => /^version 1\.\d+\.\d+$/m.test(output)));
    assert.equal(outputs.filter((output) => output.includes('downloading nginx')).length, 1);
    assert.ok(
      outputs.every((output) => !output.includes('_apt')),
      outputs.join('\n'),
    );
    assert.deepEqual(readdirSync(join(cacheDir, 'programs')).sort(), ['lock', 'nginx']);
    if ('uid' in NOBODY)
      assert.equal(statSync(join(cacheDir, 'programs', 'nginx')).uid, NOBODY.uid);
  },
);

test(
  'downloading into a read-only cache directory fails with a permission error',
  LIMIT,
  async () => {
    const directory = mkdtempSync(join(cacheDir, 'closed-'));
    chmodSync(directory, 0o555);
    const { ended, output } = fetching(directory);
    assert.equal(await ended, 1);
    assert.match(output(), /Problem: Downloading programs in .* failed: permission denied/);
  },
);
