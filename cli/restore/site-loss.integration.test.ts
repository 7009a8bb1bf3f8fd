import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runCli } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { set, TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';
import { startInstallation } from './testing/installation.ts';

const LIMIT = { timeout: 600_000 };
const COUNT = 'SELECT COUNT(*) FROM shop.t';

slowTest(
  'a restore reports the lost settings, and holds the event that deleted the rows',
  LIMIT,
  async (t) => {
    const { stack, store, app, login, gtidOf, end } = await startInstallation(
      ...set('mysql.config.sql_mode=ANSI'),
    );
    t.after(end);
    await app.query(`CREATE TABLE t (id INT PRIMARY KEY, a TEXT); INSERT INTO t
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) SELECT i, REPEAT('x', 99) FROM n;
    CREATE EVENT purging ON SCHEDULE EVERY 1 SECOND STARTS NOW() + INTERVAL 6 SECOND DO DELETE FROM t`);
    const mistake = await gtidOf('DELETE');
    const now = new Date().toISOString();
    await app.query('CREATE TABLE later (id INT PRIMARY KEY)');
    await stack.until('the upload', ({ backup }) => (backup?.restorableUntil ?? '') > now);
    const secrets = readFileSync(join(stack.dataDir, 'secrets.json'), 'utf8');
    const BACKUP_PASSWORD = JSON.parse(secrets).backup;
    await stack.discard();

    const env = { HOLDFAST_DATABASE_ONLY: 'true' };
    const restored = await TestStack.create({ env });
    t.after(restored.discard);
    const { stdout, stderr } = await runCli(
      ['restore', '--data', restored.dataDir, '--before', mistake],
      {
        ...env,
        BACKUP_REPOSITORY: store.location,
        BACKUP_PASSWORD,
      },
    );
    assert.match(stdout, /MySQL options apply.*\n {2}sql_mode = "ANSI"\n/, stderr);
    assert.match(stdout, /had other settings.*\n\nlocal:\n {2}port: \d+\n/);
    assert.doesNotMatch(stdout, /databaseOnly|secret/);
    assert.match(stdout, /Scheduled events are held/);

    await restored.start();
    await restored.healthy();
    await restored.output('switchover');
    await restored.until('the warning', ({ operator }) => operator?.eventsHeld === true);
    assert.match(await restored.output('status'), /Warning: Scheduled events do not run/);
    await sleep(3000);
    const client = await restored.logIn({
      ...login,
      port: (await restored.status()).gateway?.port,
    });
    assert.deepEqual((await client.query(COUNT))[0], [{ 'COUNT(*)': 1000 }]);

    assert.match(await restored.output('resume', '--events'), /are released/);
    await waitFor('the event', async () => (await restored.query(COUNT))[0] === '0');
    assert.equal((await restored.status()).operator?.eventsHeld, undefined);
  },
);

slowTest('a full backup survives the restart of each member', LIMIT, async (t) => {
  const { stack, end } = await startInstallation(...set('backup.cloneMiBPerSecond=4'));
  t.after(end);
  await stack.until('the end of the first backup', ({ backup }) => backup?.work === null);
  const backup = stack.holdfast('backup');
  const donors = () =>
    [...backup.output().matchAll(/cloning (mysql-\d): [1-9]/g)].map(([, name]) => name);
  await waitFor('the clone', () => donors().length > 0);
  const [first = ''] = donors();
  stack.signal(first, 'SIGKILL');
  await waitFor(
    'the next clone',
    () =>
      /cloning again[^]*cloning mysql-\d: [1-9]|verify/.test(backup.output()) ||
      donors().at(-1) !== first,
  );
  stack.signal(await stack.primary(), 'SIGKILL');
  const { code, stdout, stderr } = await backup.ended;
  assert.equal(code, 0, stdout + stderr);
  assert.match(stdout, /was verified by a test restore/);
});
