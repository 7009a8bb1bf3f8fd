import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { runCli } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { valueOn, withSql } from '../../drills/stack/members.ts';
import type { Stack } from '../../drills/stack/stack.ts';
import { OwnStack } from '../../drills/stack/temporary-stack.ts';
import { requireRunning } from '../../platform/local/commands/running.ts';
import { recordFile } from '../../platform/local/stack/file-store.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { skipWithout } from '../harness/stock-server.ts';
import { slowTest } from '../tiers.ts';
import { CHILDREN, HASHES, UpgradeTest } from './fixtures.ts';

// MYSQL_84_DIR is an installation of MySQL 8.4, with its programs in bin/.
const OLD = process.env['MYSQL_84_DIR'] ?? '';
const OPTIONS = { skip: skipWithout('8.4') || skipWithout('9.7'), timeout: 1_500_000 };
const HEALTH_MS = 180_000;

/** Starts a stack with MySQL 8.4 first on its PATH. Other commands find 9.7. */
async function startOld(own: OwnStack, signal: AbortSignal): Promise<Stack> {
  const path = process.env['PATH'] ?? '';
  process.env['PATH'] = join(OLD, 'bin') + delimiter + path;
  const started = own.start(signal);
  process.env['PATH'] = path;
  return await started;
}

async function ownStack(t: TestContext, repository = ''): Promise<OwnStack> {
  const own = await OwnStack.create({ repository });
  t.after(async () => {
    await own.end();
    own.remove();
  });
  return own;
}

async function install(t: TestContext, repository?: string) {
  const own = await ownStack(t, repository);
  const stack = await startOld(own, t.signal);
  const signal = async (member: string, name: NodeJS.Signals): Promise<void> => {
    process.kill((await stack.process(member))?.pid ?? assert.fail(`${member} is down`), name);
  };
  const kill = (member: string): Promise<void> => signal(member, 'SIGKILL');
  const test = new UpgradeTest(t, { stack, where: ['--data', own.dataDir], kill });
  assert.deepEqual(await test.series(), ['8.4', '8.4', '8.4']);
  return { own, stack, test, signal };
}

const events = async (stack: Stack): Promise<string> =>
  ((await stack.operator())?.events ?? []).map(({ text }) => text).join('\n');

slowTest(
  'a MySQL upgrade under load fails no request, and a backup from before the upgrade can be restored',
  OPTIONS,
  async (t) => {
    const repository = temporaryDirectory('holdfast-repository-');
    const { own, test } = await install(t, repository);
    const at = await test.upgradeUnderLoad(OLD);
    await own.end();

    const restored = await ownStack(t);
    const restore = ['restore', '--of', own.dataDir, '--data', restored.dataDir, '--at', at];
    const { code, stdout, stderr } = await runCli(restore, { BACKUP_REPOSITORY: repository });
    assert.equal(code, 0, stdout + stderr);
    t.diagnostic(stdout);
    const copy = await restored.start(t.signal);
    assert.equal(await valueOn(copy, 'mysql-1', CHILDREN), '3');
    assert.equal(await valueOn(copy, 'mysql-1', HASHES.sql), HASHES.expected);
    assert.match(await valueOn(copy, 'mysql-1', '@@version'), /^9\.7/);
    await restored.end();

    // The upgraded stack must restart on 9.7, although 8.4 is still first on PATH.
    assert.match(await valueOn(await startOld(own, t.signal), 'mysql-0', '@@version'), /^9\.7/);
  },
);

slowTest(
  'a MySQL upgrade finishes without data loss when the primary is killed at each step',
  OPTIONS,
  async (t) => {
    await (await install(t)).test.killAtEachStep();
  },
);

slowTest(
  "a MySQL upgrade finishes when the local stack's supervisor is killed at each step",
  OPTIONS,
  async (t) => {
    const { own, test } = await install(t);
    const record = async () => (await recordFile(own.dataDir).read()).value;
    const logged = async (step: string) =>
      (await record())?.progress.some(({ text }) => text.startsWith(step)) === true;
    await test.holdfast('passwords', 'change');
    const killAt = async (step: string): Promise<void> => {
      await waitFor(step, () => logged(step), HEALTH_MS).catch(async (error: unknown) => {
        t.diagnostic(JSON.stringify(await record()));
        t.diagnostic(own.supervisor.output());
        throw error;
      });
      process.kill(requireRunning(own.dataDir).supervisor.pid, 'SIGKILL');
      await own.end();
    };
    const isDone = async () => (await record())?.outcome?.kind === 'done';
    await test.start('--replicas-only').succeeded();
    test.start('--rollback');
    await killAt('mysql-1: restarting with MySQL 8.4');
    await own.start(t.signal);
    await waitFor('the rollback', isDone, HEALTH_MS);
    test.start();
    for (const step of [
      'upgrade: rec',
      'mysql-2: res',
      'mysql-1: res',
      'switchover: pro',
      'mysql-0: res',
    ]) {
      await killAt(step);
      // Delete the operation record, for common/upgrades/maintenance-record.ts.
      if (step === 'mysql-0: res') rmSync(pathsIn(own.dataDir).operation);
      // That step is logged before it runs. Until it has, the stack finds MySQL 8.4 only on PATH.
      const started = step === 'upgrade: rec' ? startOld(own, t.signal) : own.start(t.signal);
      // Ignore a failed start, because the test may kill the supervisor again before the stack is
      // healthy.
      started.catch(() => undefined);
    }
    await waitFor('the end', isDone, HEALTH_MS);
    assert.match(await test.holdfast('upgrade-mysql', '--check'), /already run/);
  },
);

slowTest(
  'refuses an upgrade if options or objects are incompatible with MySQL 9.7, and does not upgrade merely because 9.7 is on PATH',
  OPTIONS,
  async (t) => {
    const { own, test } = await install(t);
    await test.holdfast('reload', '--set', 'mysql.config.mysql_native_password=ON');
    await test.sql(`CREATE USER legacy IDENTIFIED WITH mysql_native_password BY 'secret';
    CREATE DATABASE shop; USE shop; CREATE PROCEDURE count_books() SELECT COUNT(*) FROM library;
    CREATE TABLE page (id INT PRIMARY KEY, url TEXT, hash CHAR(32) AS (MD5(CONCAT('x', url))),
      library INT, note VARCHAR(50) DEFAULT (CONCAT('md5(', 'library')))`);
    const { code, stderr } = await test.run('upgrade-mysql', '--yes');
    assert.equal(code, 1);
    const problems = stderr.split('\n').filter((line) => line.startsWith('  '));
    assert.equal(problems.length, 4, stderr);
    assert.match(stderr, /mysql\.config is rejected by MySQL 9\.7.*mysql_native_password/);
    assert.match(stderr, /account 'legacy'@'%' uses mysql_native_password/);
    assert.match(stderr, /routine shop\.count_books uses the reserved word LIBRARY/);
    assert.match(stderr, /column shop\.page\.hash calls MD5\(\)/);
    assert.match(
      (await test.run('upgrade-mysql', '--to', own.dataDir)).stderr,
      /not an installation of MySQL/,
    );
    await test.holdfast('pause');
    assert.match(
      (await test.run('upgrade-mysql', '--check')).stderr,
      /not healthy: the operator is paused/,
    );
    await test.holdfast('resume');
    await own.end();
    await assert.rejects(own.start(t.signal), /holds data of MySQL 8\.4/);
    await startOld(own, t.signal);
    assert.deepEqual(await test.series(), ['8.4', '8.4', '8.4']);
  },
);

slowTest(
  'a MySQL upgrade of only the replicas can be rolled back under load, even after a restart of the stack',
  OPTIONS,
  async (t) => {
    const { own, test } = await install(t);
    assert.match(await test.start('--replicas-only').succeeded(), /Both replicas run MySQL 9\.7/);
    await own.end();
    // Restart the stack, this time with 9.7 on PATH.
    await own.start(t.signal);
    assert.equal(await test.primary(), 'mysql-0');
    await test.rollBackUnderLoad();
  },
);

slowTest(
  'failover and re-seeding work in mid-upgrade, while some members run MySQL 8.4 and others 9.7',
  OPTIONS,
  async (t) => {
    const { stack, test, signal } = await install(t);
    const healthy = (): Promise<void> => stack.waitForHealth(HEALTH_MS, t.signal);
    const stopReceiver = (name: string): Promise<unknown> =>
      withSql(stack, name, (sql) => sql.query("STOP REPLICA IO_THREAD FOR CHANNEL ''"));
    const replacePrimary = async (): Promise<void> => {
      await signal('mysql-0', 'SIGSTOP');
      await sleep(2000);
      await stack.order(OPERATOR_API.resume);
      const moved = async (): Promise<boolean> => (await test.primary()) !== 'mysql-0';
      await waitFor('another primary', moved, HEALTH_MS, 250);
      await signal('mysql-0', 'SIGKILL');
    };
    const ids = '(SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.item)';
    await test.sql('CREATE DATABASE shop; CREATE TABLE shop.item (id INT PRIMARY KEY)');
    const first = test.start();
    await first.printed(/mysql-2: restarting/);
    await first.interrupt();
    await waitFor(
      'the upgrade of mysql-2',
      async () => (await test.series())[2] === '9.7',
      HEALTH_MS,
      500,
    );
    await healthy();
    assert.match(
      (await test.run('switchover', 'mysql-2')).stderr,
      /only older members could replicate/,
    );

    // Fail over when only the 9.7 replica has the last write. The 8.4 replica must get that write and
    // become the primary.
    await stack.order(OPERATOR_API.pause);
    await stopReceiver('mysql-1');
    await test.sql('INSERT INTO shop.item VALUES (1)');
    await replacePrimary();
    await healthy();
    assert.equal(await test.primary(), 'mysql-1');
    assert.equal(await valueOn(stack, 'mysql-1', ids), '1');
    assert.match(
      await events(stack),
      /mysql-2 runs another MySQL series .* passed its transactions on/,
    );
    assert.doesNotMatch(await events(stack), /mysql-2 now accepts writes/);

    // Discard the data of one upgraded replica. It must be cloned from the other upgraded replica,
    // not from the 8.4 primary.
    await test.start('--replicas-only').succeeded();
    await test.holdfast('data', 'discard', 'mysql-1', '--yes');
    await waitFor(
      'the re-seed',
      async () => /mysql-1 was re-seeded from mysql-2/.test(await events(stack)),
      HEALTH_MS,
      500,
    );
    await healthy();

    // The old primary returns with a commit that no replica has acknowledged.
    await using root = await stack.root('mysql-0');
    await stack.order(OPERATOR_API.pause);
    await Promise.all(['mysql-1', 'mysql-2'].map(stopReceiver));
    const hung = assert.rejects(root.query('INSERT INTO shop.item VALUES (2)'));
    await sleep(1000);
    await replacePrimary();
    await hung;
    const isDetached = async (): Promise<boolean> =>
      /mysql-0 runs MySQL 8\.4 and does not replicate/.test(
        (await stack.operator())?.decision?.reason ?? '',
      );
    await waitFor('mysql-0 to be detached', isDetached, HEALTH_MS, 500);
    await test.sql('INSERT INTO shop.item VALUES (3)');
    assert.equal(await valueOn(stack, 'mysql-0', ids), '1');
    assert.match((await test.run('switchover', 'mysql-0')).stderr, /a downgrade is not supported/);
    assert.match(
      await test.start().succeeded(),
      /POINT OF NO RETURN[^]*All members run MySQL 9\.7/,
    );
    await healthy();
    assert.equal(await valueOn(stack, 'mysql-0', ids), '1,3');
    assert.match(await events(stack), /Rewinding mysql-0: it drops 1 unacknowledged transaction/);
  },
);

slowTest(
  "an 8.4 replica acknowledges a 9.7 primary's commits while the other replica is frozen, and all members have the same data after the upgrade",
  OPTIONS,
  async (t) => {
    const { stack, test, signal } = await install(t);
    await test.sql(`CREATE DATABASE shop; USE shop; CREATE TABLE parent (id INT PRIMARY KEY);
    CREATE TABLE child (id INT PRIMARY KEY,
      FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE ON UPDATE CASCADE);
    INSERT INTO parent VALUES (1), (2); INSERT INTO child VALUES (1), (2)`);
    await test.start('--replicas-only').succeeded();
    await test.holdfast('switchover', 'mysql-1');
    await signal('mysql-2', 'SIGSTOP');
    // Test foreign key cascades, because the two versions replicate them differently. MySQL 9.7
    // writes the changed child rows to the binary log, and an 8.4 replica does not expect those
    // rows.
    try {
      await test.sql('DELETE FROM shop.parent WHERE id = 1; UPDATE shop.parent SET id = 3');
    } finally {
      await signal('mysql-2', 'SIGCONT');
    }
    await test.start().succeeded();
    await stack.waitForHealth(HEALTH_MS, t.signal);
    t.diagnostic(await events(stack));
    for (const name of stack.memberNames) assert.equal(await valueOn(stack, name, CHILDREN), '3');
  },
);
