import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { temporaryDirectory } from '../testing/harness/directory.ts';
import { TestStack } from '../testing/harness/test-stack.ts';

const LIMIT = { timeout: 60_000 };
const COMMAND = join(import.meta.dirname, 'holdfast.cjs');
/** A Node option that makes the process report version 20. */
const AS_NODE_20 =
  '--import=data:text/javascript,Object.defineProperty(process.versions,"node",{value:"20.1.0"})';

async function run(...args: readonly string[]): Promise<readonly [code: unknown, error: string]> {
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] });
  const error = await text(child.stderr);
  return [child.exitCode ?? (await once(child, 'close'))[0], error];
}

test('on an old Node.js, names the required version', LIMIT, async () => {
  const [code, error] = await run(AS_NODE_20, COMMAND, 'status');
  assert.equal(code, 1);
  assert.match(error, /^holdfast needs Node\.js 26 or later, and this is 20\.1\.0\./);
});

test('targets Kubernetes when run as a kubectl plugin', LIMIT, async () => {
  const plugin = join(temporaryDirectory('holdfast-command-'), 'kubectl-holdfast');
  symlinkSync(COMMAND, plugin);
  const [code, error] = await run(plugin, 'reset');
  assert.equal(code, 2);
  assert.match(error, /^holdfast reset does not support Kubernetes\. Omit --target/);
});

test('start reports a port that is in use, and leaves no process running', LIMIT, async () => {
  const stack = await TestStack.create();
  const { config, dataDir } = stack;
  for (const [port, whose, setting] of [
    [config.httpPort, 'the API', 'PORT'],
    [config.basePort + 21, 'redis-1', 'HOLDFAST_BASE_PORT'],
  ] as const) {
    const server = createServer().listen(port, '127.0.0.1');
    await once(server, 'listening');
    const { code, stderr } = await stack.run('start');
    server.close();
    assert.deepEqual(
      [code, stderr],
      [
        1,
        `Port ${port} (for ${whose}) is in use by another program. Stop that program, or ` +
          `change it with ${setting}=NUMBER.\nError code: PORT_IN_USE\n`,
      ],
    );
    assert.equal(existsSync(join(dataDir, 'supervisor.json')), false);
  }
});
