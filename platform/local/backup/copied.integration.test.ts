import assert from 'node:assert/strict';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Archive } from '../../../backup/binlogs/archive.ts';
import { startCli, stdoutOf } from '../../../harness/cli.ts';
import { temporaryDirectory } from '../../../harness/directory.ts';
import { TestStack } from '../../../harness/testing/stack.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { pathsIn } from '../stack/layout.ts';

const clusterOf = ({ dataDir }: TestStack): string =>
  Archive.read(join(pathsIn(dataDir).backup, 'archive')).cluster;

slowTest(
  "a copy that runs beside production leaves production's backups alone",
  { timeout: 600_000 },
  async (t) => {
    const root = temporaryDirectory('holdfast-copied-');
    const env = { HOLDFAST_DATABASE_ONLY: 'true', BACKUP_REPOSITORY: join(root, 'repository') };
    const production = await TestStack.create({ env });
    t.after(production.discard);
    await production.start();
    await production.query('CREATE DATABASE shop');
    await production.query('CREATE TABLE shop.orders (id INT PRIMARY KEY)');
    await production.until('a backup', ({ backup }) => typeof backup?.provenAt === 'string');
    await production.stop();
    const cluster = clusterOf(production);
    cpSync(production.dataDir, join(root, 'staging'), { recursive: true });

    const staging = await TestStack.create({ env, dataDir: join(root, 'staging') });
    t.after(staging.discard);
    await staging.start();
    await staging.query('DROP TABLE shop.orders');
    await production.start();
    await production.query('INSERT INTO shop.orders VALUES (7)');
    await staging.output('backup');
    assert.match(await staging.output('events', '--json'), /BACKUP_FORKED/);
    assert.deepEqual([clusterOf(production), clusterOf(staging) === cluster], [cluster, false]);
    await Promise.all([staging.stop(), production.stop()]);

    mkdirSync(join(root, 'disk/lost+found'), { recursive: true });
    symlinkSync('disk', join(root, 'link'));
    const restored = await TestStack.create({
      dataDir: join(root, 'link'),
      env: { HOLDFAST_DATABASE_ONLY: 'true' },
    });
    t.after(restored.kill);
    const restore = ['restore', '--of', production.dataDir, '--data', restored.dataDir];
    assert.match((await startCli(restore, env).ended).stderr, /Choose the cluster/);
    await stdoutOf(startCli([...restore, '--cluster', cluster], env));
    await restored.start();
    assert.deepEqual(await restored.query('SELECT id FROM shop.orders'), ['7']);
  },
);
