import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Archive } from '../../../data/backup/binlogs/archive.ts';
import { builtInPaths } from '../../../data/backup/built-in.ts';
import type { Catalog } from '../../../data/backup/repository/catalog.ts';
import { DEFAULT_BACKUPS } from '../../../drills/harness/cli.ts';
import { set, TestStack } from '../../../testing/harness/test-stack.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { pathsIn } from '../stack/layout.ts';

const DAY_MS = 86_400_000;
const SETTINGS = ['databaseOnly=true', 'gateway.replicas=0', 'backup.retentionWeeks=0'];

slowTest('the retention and the schedule', { timeout: 600_000 }, async (t) => {
  const stack = await TestStack.create({ env: { ...DEFAULT_BACKUPS, BACKUP_UPLOAD_SECONDS: '1' } });
  t.after(stack.discard);
  const archive = join(builtInPaths(pathsIn(stack.dataDir).backup).directory, 'archive');
  const listed = async () => JSON.parse(await stack.output('backup', 'list', '--json'))[0].copies;
  /** Lets time pass, by changing the catalog while the backup process is off. */
  const age = async (change: (catalog: Catalog) => object, ...settings: string[]) => {
    await stack.output('reload', ...set('backup.enabled=false'));
    const catalog = Archive.read(archive);
    const aged = { ...catalog, ...change(catalog) };
    writeFileSync(join(archive, 'archive.json'), JSON.stringify(aged));
    await stack.output('reload', ...set('backup.enabled=true', ...settings));
  };
  await stack.start(...set(...SETTINGS, 'backup.retentionDays=35'));
  await stack.output('backup');

  await t.test('the scheduled time starts a backup, and 35 days stay', async () => {
    const since = new Date().toISOString();
    // The last backup is three minutes old, so only the schedule makes another one due.
    const schedule = new Date(Date.now() - 60_000).toISOString().slice(11, 16);
    const daily = ({ copies }: Catalog) =>
      Array.from({ length: 40 }, (_, day) => ({
        ...copies[0],
        takenAt: Date.now() - 180_000 - (39 - day) * DAY_MS,
      }));
    await age((catalog) => ({ copies: daily(catalog) }), `backup.schedule=${schedule}`);
    await stack.until('the scheduled backup', ({ backup }) => (backup?.copiedAt ?? '') > since);
    assert.equal((await listed()).length, 36);
  });

  await t.test('a shorter retention is announced, and a backup deletes nothing yet', async () => {
    const { stdout, stderr } = await stack.run('reload', ...set('backup.retentionDays=7'));
    t.diagnostic(stdout + stderr);
    const notice = /It will delete 28 full backups, taken from/;
    assert.match(stderr, notice);
    await stack.output('backup');
    assert.equal((await listed()).length, 36);
    for (const command of [['status'], ['events'], ['backup', 'list']])
      assert.match(await stack.output(...command), notice);
  });

  await t.test('the first backup after the notice applies it', async () => {
    await age(({ retention }) => ({
      retention: { ...retention, shorter: { ...retention?.shorter, from: Date.now() } },
    }));
    await stack.output('backup');
    assert.equal((await listed()).length, 8);
    assert.equal((await stack.status()).backup?.expiry, null);
  });
});
