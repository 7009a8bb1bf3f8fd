import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { startCli, stdoutOf } from '../../drills/harness/cli.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { startPlainServer } from '../harness/stock-server.ts';
import { TestStack } from '../harness/test-stack.ts';
import { STACK_OPTIONS, TestBed } from './fixtures/test-bed.ts';

const BACKUPS = { BACKUP_REPOSITORY: join(temporaryDirectory('holdfast-'), 'backups') };
const stack = await TestStack.create({ env: BACKUPS });
await stack.start(...STACK_OPTIONS);
after(stack.kill);

/** Returns the GTID of the first transaction after the migration's initial data copy. */
async function endOfCopy(): Promise<string> {
  let events = '';
  for (const log of await stack.query('SHOW BINARY LOGS'))
    events += (await stack.query(`SHOW BINLOG EVENTS IN '${log.split(' ')[0]}'`)).join('\n');
  const matches = events.matchAll(/GTID_NEXT= '(.*)'\n.*CREATE TABLE.*holdfast_follow.applied/g);
  return [...matches].at(-1)?.[1] ?? assert.fail();
}

test("a migration keeps replicating and can cut over when the cluster's primary freezes and is replaced", async (t) => {
  await using source = await startPlainServer();
  await using bed = await TestBed.create(stack, source, 'frozen');
  await bed.grant();
  await bed.migrate('start');
  const primary = await stack.primary();
  stack.signal(primary, 'SIGSTOP');
  t.after(() => stack.signal(primary, 'SIGCONT'));
  await source.sql('CREATE TABLE frozen.t (id INT PRIMARY KEY)');
  assert.match(await bed.migrate('cutover', '--yes'), /The cluster accepts writes/);
  await (await stack.logIn(bed.loginAt('cluster'))).query('INSERT INTO t VALUES (1)');
  stack.disconnect();
});

test(
  'restoring a backup taken during an online migration does not resume the migration, even with the source\'s credentials, and "migrate cancel" keeps the data',
  { timeout: 400_000 },
  async (t) => {
    await using source = await startPlainServer();
    const bed = await TestBed.create(stack, source, 'shop');
    await source.sql('CREATE TABLE shop.t (id INT PRIMARY KEY); INSERT INTO shop.t VALUES (1)');
    await bed.grant();
    await stack.until('a backup', ({ backup }) => typeof backup?.provenAt === 'string');
    await bed.migrate('start');
    const targets = { copying: ['--before', await endOfCopy()], following: [] };
    const now = new Date().toISOString();
    await source.sql('INSERT INTO shop.t VALUES (2)');
    await bed.untilEqual();
    await stack.until('the upload', ({ backup }) => (backup?.restorableUntil ?? '') > now);
    await stack.kill();
    await source.sql('DELETE FROM shop.t');

    for (const [phase, target] of Object.entries(targets)) {
      const restored = await TestStack.create();
      t.after(restored.kill);
      const places = ['--data', restored.dataDir, '--of', stack.dataDir];
      await stdoutOf(startCli(['restore', ...places, ...target], BACKUPS));
      // Copy the credentials for the migration's source server into the restored stack. This
      // imitates Kubernetes, where the Secret with those credentials can outlive the data volumes.
      copyFileSync(pathsIn(stack.dataDir).migration, pathsIn(restored.dataDir).migration);
      await restored.start(...STACK_OPTIONS);
      const { migration } = await restored.until('a report', (status) => Boolean(status.migration));
      assert.match(migration?.broken ?? '', /restored from a backup/);
      assert.equal(migration?.phase, phase);
      assert.match((await restored.run('migrate', 'cutover', '--yes')).stderr, /restored/);
      assert.match(await restored.output('migrate', 'cancel', '--yes'), /The cluster keeps/);
      assert.deepEqual(await restored.query('SELECT MIN(id) FROM shop.t'), ['1']);
      await restored.kill();
    }
  },
);
