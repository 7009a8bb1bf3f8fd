import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { signalGroup } from '../../../common/system/processes.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { TestStack } from '../../../testing/harness/test-stack.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { pathsIn } from '../stack/layout.ts';

/*
 * These tests share one stack and corrupt its members' files. Each test leaves the stack healthy.
 */

const LIMIT = { timeout: 400_000 };
const WAIT_MS = 300_000;
const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'];

// The path has a space and a quote, because the commands in error messages must work with any path.
const stack = await TestStack.create({
  dataDir: temporaryDirectory("holdfast o'repair-"),
  env: { HOLDFAST_DATABASE_ONLY: 'true' },
});
const paths = pathsIn(stack.dataDir);
const { healthy, processNamed } = await stack.start();
after(stack.kill);

async function replicas(): Promise<readonly [string, string]> {
  const primary = await stack.primary();
  return MEMBERS.filter((name) => name !== primary) as [string, string];
}

const copiesOf = (name: string): readonly string[] =>
  readdirSync(paths.process(name)).filter((one) => one.startsWith('data-damaged-'));

function deleteCopies(name: string): void {
  for (const copy of copiesOf(name)) rmSync(join(paths.process(name), copy), { recursive: true });
}

const sql = (name: string, text: string) => stack.query(text, name);

const ROWS = "SELECT COUNT(*) FROM shop.item WHERE text LIKE '%x'";

const until = (what: string, holds: () => Promise<boolean>): Promise<void> =>
  waitFor(what, holds, WAIT_MS, 300);

/** Runs a shell command in a member's data directory. */
const inData = (name: string, command: string): void =>
  void execFileSync('sh', ['-c', command], { cwd: join(paths.process(name), 'data') });

/** Freezes the members, runs a command that damages their data, and then kills them. */
async function damage(names: readonly string[], command: string): Promise<void> {
  const pids = await Promise.all(names.map(async (name) => (await processNamed(name)).pid));
  for (const pid of pids) signalGroup(pid ?? assert.fail('mysqld does not run'), 'SIGSTOP');
  for (const name of names) inData(name, command);
  for (const pid of pids) signalGroup(pid ?? 0, 'SIGKILL');
}

const overwrite = (file: string, page = 0): string =>
  `yes damage | dd of=${file} bs=1024 seek=${page * 16} count=32 conv=notrunc 2>/dev/null`;

const hasRows = (name: string): Promise<void> =>
  until(`the rows on ${name}`, async () => (await sql(name, ROWS))[0] === '500');

async function reseeded(name: string): Promise<void> {
  await waitFor(`a set-aside copy on ${name}`, async () => copiesOf(name).length > 0, WAIT_MS);
  await hasRows(name);
  await healthy();
  assert.equal(copiesOf(name).length, 1);
  assert.ok(readdirSync(join(paths.process(name), copiesOf(name)[0] ?? '')).includes('mysql.ibd'));
  deleteCopies(name);
}

/** The line of `holdfast status` about a member's problem. */
async function problemOf(name: string, expected: RegExp): Promise<string> {
  await until(`a problem of ${name}`, async () => {
    assert.match((await processNamed(name)).problem ?? '', expected);
    return true;
  });
  const { stdout } = await stack.run('status');
  return (
    stdout.split('\n').find((line) => line.startsWith(name) && expected.test(line)) ??
    assert.fail(stdout)
  );
}

before(async () => {
  await healthy();
  const primary = await stack.primary();
  await sql(primary, 'CREATE DATABASE shop');
  await sql(primary, 'CREATE TABLE shop.item (id INT PRIMARY KEY, text TEXT)');
  await sql(
    primary,
    `INSERT INTO shop.item WITH RECURSIVE n (id) AS
    (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 500) SELECT id, REPEAT('x', 500) FROM n`,
  );
  await healthy();
  // Purges the binary logs, so that an emptied member must be re-seeded by CLONE instead of
  // replaying them.
  for (const name of MEMBERS) {
    await hasRows(name);
    await sql(name, 'FLUSH LOCAL BINARY LOGS');
    await sql(name, "PURGE BINARY LOGS BEFORE '2037-01-01'");
  }
}, LIMIT);

test('the stack starts with a damaged former primary, and re-seeds it', LIMIT, async () => {
  const primary = await stack.primary();
  await stack.stop();
  inData(primary, `${overwrite('ibdata1')}; echo '{' >mysql_upgrade_history`);
  await stack.start();
  await reseeded(primary);
});

test('re-seeds a replica that reads a corrupt page', LIMIT, async () => {
  const [name] = await replicas();
  await damage([name], overwrite('shop/item.ibd', 8));
  await until('the data to be set aside', async () => {
    await sql(name, ROWS).catch(() => undefined);
    return copiesOf(name).length > 0;
  });
  await reseeded(name);
});

test('re-seeds a replica that starts with a missing tablespace file', LIMIT, async () => {
  const [name] = await replicas();
  await damage([name], 'rm shop/item.ibd');
  await reseeded(name);
});

slowTest(
  'a member that cannot start because its port is in use is not treated as damaged, and keeps its data',
  LIMIT,
  async () => {
    const [name] = await replicas();
    const { pid, port } = await processNamed(name);
    const squatter = createServer((socket) => socket.destroy());
    signalGroup(pid ?? 0, 'SIGKILL');
    await waitFor(
      'the port',
      () => once(squatter.listen(port, '127.0.0.1'), 'listening').then(() => true),
      WAIT_MS,
      1,
    );
    await problemOf(
      name,
      /fails to start: .*Address already in use.*Stop the other process/,
    ).finally(() => void squatter.close());
    await healthy();
    assert.deepEqual(copiesOf(name), []);
  },
);

slowTest(
  'with two damaged members, reports the errors and waits for an administrator to run the suggested commands',
  LIMIT,
  async () => {
    const [first, second] = await replicas();
    const follow = (problem: string): void =>
      void execFileSync('sh', ['-c', problem.replace(/.*: (?=touch|rm)/, '')]);
    for (const n of [1, 2, 3]) mkdirSync(join(paths.process(second), `data-damaged-${n}`));
    await damage([first, second], 'echo damage >mysqld-auto.cnf');
    const unsafe = await problemOf(first, /Persisted config file is corrupt.*last copy of a write/);
    const full = await problemOf(second, /already has 3 set-aside copies/);
    assert.deepEqual([copiesOf(first).length, copiesOf(second).length], [0, 3]);
    follow(unsafe);
    follow(full);
    // The first member's data has been moved aside, so the second member might now hold the last
    // copy of a write. The second member's repair therefore stops with a new error. Run the command
    // that this error suggests.
    follow(await problemOf(second, /last copy of a write/));
    await hasRows(first);
    await hasRows(second);
    await healthy();
    assert.deepEqual([copiesOf(first).length, copiesOf(second).length], [1, 3]);
  },
);
