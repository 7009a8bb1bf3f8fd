import assert from 'node:assert/strict';
import { readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runCli } from '../../../drills/harness/cli.ts';
import { SLOW, waitFor } from '../../../drills/harness/wait.ts';
import { openDataDirectory } from '../../../platform/local/stack/data-directory.ts';
import { pathsIn } from '../../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { NEEDS_MOUNT, SmallVolume } from '../../../testing/harness/small-volume.ts';
import { set, TestStack } from '../../../testing/harness/test-stack.ts';
import { queryRestored } from '../../../testing/releases/release.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { restorableNow } from '../testing/stack.ts';
import { volumeOf } from './measure.ts';

const MB = 1e6;
/** Enough for a full backup, but so little that uploaded binlogs are offloaded at once. */
const WORK_BYTES = 1500 * MB;
const WAIT = { ...SLOW, everyMs: 1000 };

slowTest(
  'backups survive a small working volume, also while the repository is down',
  { skip: NEEDS_MOUNT, timeout: 900_000 },
  async (t) => {
    const repository = join(temporaryDirectory('holdfast-space-'), 'backups');
    const env = { BACKUP_REPOSITORY: repository, BACKUP_UPLOAD_SECONDS: '1' };
    const stack = await TestStack.create({ env });
    openDataDirectory(stack.dataDir);
    const work = pathsIn(stack.dataDir).backup;
    using volume = new SmallVolume(work, WORK_BYTES);
    await using _stack = { [Symbol.asyncDispose]: stack.kill };
    await stack.start(...set('databaseOnly=true'));
    await stack.query('CREATE DATABASE shop');
    await stack.query('CREATE TABLE shop.item (id SERIAL PRIMARY KEY, body LONGBLOB)');
    await stack.until('a full backup', ({ backup }) => typeof backup?.provenAt === 'string');

    const writeBinlog = async (): Promise<void> => {
      await stack.query("INSERT INTO shop.item (body) VALUES (REPEAT('x', 4e6))");
      for (const member of ['mysql-0', 'mysql-1', 'mysql-2'])
        await stack.query('FLUSH LOCAL BINARY LOGS', member);
    };
    const isOffloaded = (): boolean => readdirSync(join(work, 'archive/binlogs')).length === 1;
    const freeBytes = async (): Promise<number> => (await volumeOf(work))?.freeBytes ?? 0;

    await t.test('keeps the binlogs while the repository is down, within the volume', async () => {
      renameSync(repository, `${repository}-away`);
      await writeBinlog();
      await stack.until('a failed upload', ({ backup }) => /no backup/.test(backup?.problem ?? ''));
      volume.resize(WORK_BYTES - (await freeBytes()) + 305 * MB);
      for (let count = 0; count < 6; count += 1) await Promise.all([writeBinlog(), sleep(500)]);
      assert.ok((await freeBytes()) > 290 * MB, 'archiving pauses at 300 MB');
      await stack.until('a warning', ({ backup }) => !!backup?.volumes?.[0]?.warning);
      const { code, stdout } = await runCli(['doctor', '--data', stack.dataDir], stack.env);
      t.diagnostic(stdout.match(/^.* backup .*\n.*Remedy.*/gm)?.join('\n') ?? stdout);
      assert.equal(code, 1);
      assert.match(stdout, /MB free \(binary logs \d+ MB, .*because uploads fail/);
    });

    await t.test('restarts on a full volume, and catches up with the repository', async () => {
      const { restarts } = await stack.processNamed('backup');
      {
        using _full = volume.fill();
        stack.signal('backup', 'SIGKILL');
        renameSync(`${repository}-away`, repository);
        await waitFor('the spool to be uploaded and freed', isOffloaded, WAIT);
      }
      volume.resize(WORK_BYTES);
      await restorableNow(stack, isOffloaded);
      assert.equal((await stack.processNamed('backup')).restarts, restarts + 1);
      assert.deepEqual((await stack.status()).backup?.gaps, []);
      assert.match(await stack.output('events'), /binary logs \d+ MB/);
    });

    await t.test('restores offloaded binlogs, also after a prune', async () => {
      const changes = await stack.output('backup', 'changes', '--from', '2020-01-01T00:00:00Z');
      assert.match(changes, /CREATE TABLE shop\.item/);
      const at = (await stack.status()).backup?.restorableUntil ?? '';
      await stack.output('backup');
      await stack.until('the prune', ({ backup }) => backup?.work === null);
      const data = join(temporaryDirectory('holdfast-space-'), 'data');
      const restore = ['restore', '--data', data, '--of', stack.dataDir, '--at', at];
      const { code, stderr } = await runCli(restore, stack.env);
      assert.equal(code, 0, stderr);
      const [row] = await queryRestored(data, 'SELECT COUNT(*) AS items FROM shop.item', t.signal);
      assert.equal(Number(row?.['items']), 7);
    });
  },
);
