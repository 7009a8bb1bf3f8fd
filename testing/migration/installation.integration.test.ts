import assert from 'node:assert/strict';
import { globSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import {
  openBrowser,
  openPage,
  NEEDS_BROWSER,
  saveScreenshot,
} from '../../dashboard/testing/browser.ts';
import { applierOn } from '../../data/migrate/access/applier.ts';
import { clusterServer } from '../../data/migrate/server.ts';
import { localDatabases } from '../../platform/local/databases/adapter.ts';
import { startPlainServer } from '../harness/stock-server.ts';
import { STACK_OPTIONS, startStack, TestBed } from './fixtures/test-bed.ts';

/*
 * Tests the follower, the process that replicates from the migration's source, in a local stack.
 * The tests share one migration and run in order.
 */

const [stack, source] = await Promise.all([startStack(), startPlainServer()]);
after(source[Symbol.asyncDispose]);
const bed = await TestBed.create(stack, source, 'shop');
const LOGINS = join(stack.dataDir, 'migration.json');

async function metrics(): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${stack.config.basePort + 70}/metrics`);
  return (await response.text()).match(/(?<=^holdfast_migration_).*/gm)?.join('\n') ?? '';
}

async function assertFollows(): Promise<void> {
  await source.sql('UPDATE shop.counter SET n = n + 1');
  await bed.untilEqual();
}

test("the status and metrics show a running migration, but database list and account list omit the migration's internal database and account", async (t) => {
  await bed.grant();
  assert.equal(await metrics(), '');
  await assert.rejects(stack.processNamed('follower'));
  await bed.migrate('start');
  assert.equal(statSync(LOGINS).mode & 0o777, 0o600);
  assert.match(await stack.output('status'), /^migration: following shop from 127.*; lag \d/m);
  assert.match(await metrics(), /^phase{phase="following"} 1\nbroken 0\nwaiting 0\nlag_seconds /);
  for (const noun of ['database', 'account'])
    assert.doesNotMatch(await stack.output(noun, 'list'), /holdfast_follow/);
  const cluster = clusterServer(localDatabases(stack.dataDir).primary);
  const applier = await applierOn(cluster, ['shop'], t.signal);
  const { user = '', password = '' } = (await applier.access())?.login ?? assert.fail();
  await assert.rejects(stack.logIn({ ...bed.loginAt('cluster'), user, password }), { errno: 1045 });
});

test('the migration process keeps replicating, without a restart, through a reload, a password rotation and a switchover', async () => {
  const { pid } = await stack.processNamed('follower');
  await stack.output('reload');
  await stack.output('passwords', 'change');
  await stack.output('switchover');
  await assertFollows();
  assert.equal((await stack.processNamed('follower')).pid, pid);
});

test('the status and metrics report a frozen migration process, and the supervisor restarts a killed migration process', async () => {
  stack.signal('follower', 'SIGSTOP');
  await stack.until('a missing report', ({ migration }) => migration === null);
  assert.equal(await metrics(), 'waiting 1');
  stack.signal('follower', 'SIGKILL');
  await assertFollows();
});

test('the migration resumes after a restart of the stack', async () => {
  await stack.stop();
  await stack.start(...STACK_OPTIONS);
  await assertFollows();
});

test('when a statement-format write on the source breaks the migration, the status suggests migrate cancel', async (t) => {
  await source.sql('SET binlog_format = STATEMENT; UPDATE shop.counter SET n = 0');
  await stack.until('the failure', ({ migration }) => typeof migration?.broken === 'string');
  assert.match(await stack.output('status'), /^Broken: .*npx holdfast migrate cancel/m);
  assert.match(await metrics(), /^broken 1$/m);
  await t.test(
    'the dashboard shows that the migration is broken, and suggests migrate cancel',
    { skip: NEEDS_BROWSER },
    async () => {
      await using browser = await openBrowser();
      const page = await openPage(browser);
      await page.goto(stack.dashboardLink);
      await page.waitForSelector('#warnings .red:has-text("migrate cancel")');
      await saveScreenshot(page, 'migration');
    },
  );
});

test("canceling the migration stops its replication process and deletes the source's stored password", async () => {
  await bed.migrate('cancel', '--yes');
  assert.equal(await metrics(), '');
  await stack.until('the exit', ({ processes }) =>
    processes.every(({ kind }) => kind !== 'follower'),
  );
  for (const file of globSync(join(stack.dataDir, '{*.json*,logs/*}')))
    assert.ok(!readFileSync(file, 'utf8').includes(bed.password), file);
});
