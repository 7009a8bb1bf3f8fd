import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text as readText } from 'node:stream/consumers';
import { test } from 'node:test';
import { asEnvironment, DEFAULT_BACKUPS, freeConfig } from '../drills/harness/cli.ts';
import { SLOW, waitFor } from '../drills/harness/wait.ts';
import { temporaryDirectory } from '../testing/harness/directory.ts';

const ROOT = join(import.meta.dirname, '..');

/**
 * Returns the README's shell blocks before the Kubernetes section, in order.
 * .github/workflows/kind.yml tests the Kubernetes section.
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

async function checkDroppedTable(holdfast: (command: string) => Promise<string>): Promise<void> {
  const printed = async (command: string, pattern: RegExp): Promise<string> => {
    let found: string | undefined;
    const isPrinted = async (): Promise<boolean> =>
      (found = pattern.exec(await holdfast(command))?.[0]) !== undefined;
    await waitFor(`${pattern}`, isPrinted, { ...SLOW, everyMs: 1000 });
    return found ?? '';
  };
  await printed('status', /^healthy[^]*^backup: last full.*\nBackups are on the same site/m);
  const sql = (text: string): Promise<string> => holdfast(`mysql -u root shop -Ne '${text}'`);
  await sql('CREATE TABLE sale (id INT KEY); INSERT INTO sale VALUES (3), (4); DROP TABLE sale');
  const gtid = await printed('backup changes --from 2020-01-01T00:00Z', /\S+(?= {2}DROP TABLE)/);
  await holdfast(`restore table shop.sale --before ${gtid}`);
  assert.equal(await sql('SELECT SUM(id) FROM sale'), '7\n');
}

const LIMIT = { timeout: 175_000 };

test("the README's commands succeed in a fresh clone", LIMIT, async (context) => {
  const directory = clone();
  const config = await freeConfig();
  // The test's stack listens on a random free port, so .curlrc redirects the README's port to that
  // port.
  writeFileSync(
    join(directory, '.curlrc'),
    `connect-to = "localhost:8000:localhost:${config.httpPort}"\n`,
  );
  const env = {
    ...process.env,
    ...asEnvironment(config),
    ...DEFAULT_BACKUPS,
    CURL_HOME: directory,
  };
  const options = { cwd: directory, env, detached: true } as const;
  const [start, client = '', kill = '', reset = '', drill = '', ...untested] = blocks();
  assert.deepEqual(untested, []);
  // The test skips `npm ci`, because the clone shares this checkout's node_modules.
  assert.equal(start, 'npm ci && npm start\n');
  assert.match(drill, /holdfast drill .*--no-time-limits/);

  /** Runs a block unchanged, requires it to succeed, and returns all of its output. */
  async function run(block: string): Promise<string> {
    const child = spawn('bash', ['-ec', block], { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    const [stdout, stderr] = await Promise.all([
      readText(child.stdout),
      readText(child.stderr),
      once(child, 'close'),
    ]);
    process.stdout.write(stderr + stdout);
    assert.equal(child.exitCode, 0, block);
    return stderr + stdout;
  }

  const stack = spawn('npm', ['start'], { ...options, stdio: ['ignore', 'pipe', 'inherit'] });
  let output = '';
  stack.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  const closed = once(stack, 'close');
  async function pressCtrlC(): Promise<void> {
    const isRunning = stack.exitCode === null && stack.signalCode === null;
    if (stack.pid !== undefined && isRunning) process.kill(-stack.pid, 'SIGINT');
    await closed;
  }
  context.after(pressCtrlC);
  while (!output.includes('ready in')) {
    assert.equal(stack.exitCode, null, output);
    await once(stack.stdout, 'data');
  }

  await context.test(
    'a plain MySQL client continues on another server after the primary is killed',
    async (t) => {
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
    },
  );

  await context.test('a dropped table is restored, although no backup was set up', async () => {
    assert.match(output, /^Backups are on the same site/m);
    await checkDroppedTable((command) => run(`node cli/main.ts ${command}`));
  });

  const report = await run(drill);
  assert.match(report, /^HTTP\/1\.1 201 /m);
  assert.match(report, /mysql-primary-kill, run 1: passed/);

  await pressCtrlC();
  const data = join(directory, '.data/mysql-0');
  assert.ok(existsSync(data));
  await run(reset);
  assert.ok(!existsSync(data));
});
