import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { asEnvironment, freeConfig } from '../proof/harness/cli.ts';
import { temporaryDirectory } from '../proof/harness/directory.ts';

const ROOT = join(import.meta.dirname, '..');

/**
 * The README's shell blocks, in order, up to the Kubernetes section, which
 * .github/workflows/kind.yml runs.
 */
function blocks(): readonly string[] {
  const [here = ''] = readFileSync(join(ROOT, 'README.md'), 'utf8').split('## On Kubernetes');
  return [...here.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, text = '']) => text);
}

/**
 * Copies the project like a fresh clone, but shares node_modules and the downloaded programs with
 * this checkout.
 */
function clone(): string {
  const directory = temporaryDirectory('holdfast-readme-');
  const list = ['ls-files', '-co', '--exclude-standard', '-z'];
  for (const file of execFileSync('git', list, { cwd: ROOT, encoding: 'utf8' }).split('\0')) {
    if (file !== '' && existsSync(join(ROOT, file)))
      cpSync(join(ROOT, file), join(directory, file));
  }
  mkdirSync(join(ROOT, '.cache'), { recursive: true });
  for (const name of ['.cache', 'node_modules'])
    symlinkSync(join(ROOT, name), join(directory, name));
  return directory;
}

const LIMIT = { timeout: 175_000 };

test("the README's commands succeed in a fresh clone", LIMIT, async (context) => {
  const directory = clone();
  const config = await freeConfig();
  const env = { ...process.env, ...asEnvironment(config) };
  const options = { cwd: directory, env, detached: true } as const;
  const [start, client = '', kill = '', ...others] = blocks();
  assert.equal(start, 'npm ci && npm start\n');
  assert.match(others.join(''), /holdfast drill/);

  const stack = spawn('npm', ['start'], { ...options, stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  stack.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  context.after(async () => {
    if (stack.pid !== undefined && stack.exitCode === null) process.kill(-stack.pid, 'SIGINT');
    await once(stack, 'close');
  });
  while (!output.includes('ready in')) {
    assert.equal(stack.exitCode, null, output);
    await once(stack.stdout, 'data');
  }

  await context.test('a plain MySQL client continues on another server', async (t) => {
    const counter = spawn('bash', ['-ec', client], { ...options, stdio: ['ignore', 'pipe', 2] });
    t.after(() => counter.pid && counter.exitCode === null && process.kill(-counter.pid));
    assert.ok(counter.stdout);
    const servers = new Set();
    for await (const line of createInterface(counter.stdout)) {
      const server = /^(\d+) writes, counter \1, server (\d+)$/.exec(line)?.[2];
      assert.ok(server, line);
      if (servers.size === 0) execFileSync('bash', ['-ec', kill], options);
      if (servers.add(server).size === 2) break;
    }
    assert.equal(servers.size, 2);
  });

  for (const block of others) {
    const lines = block
      .replaceAll('localhost:8000', `localhost:${config.httpPort}`)
      .replaceAll('--here', '--here --no-time-limits');
    const stdio = ['ignore', 'inherit', 'inherit'] as const;
    const child = spawn('bash', ['-ec', lines], { ...options, stdio: [...stdio] });
    assert.deepEqual([block, (await once(child, 'close'))[0]], [block, 0]);
  }
});
