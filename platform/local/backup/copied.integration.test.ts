import assert from 'node:assert/strict';
import { cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { Archive } from '../../../data/backup/binlogs/archive.ts';
import { runCli, startCli, stdoutOf } from '../../../drills/harness/cli.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { TestStack } from '../../../testing/harness/test-stack.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { storedSecrets } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';

const clusterOf = ({ dataDir }: TestStack): string =>
  Archive.read(join(pathsIn(dataDir).backup, 'archive')).cluster;

slowTest(
  "a disaster recovery restores a copy's rows only after it was declared a move",
  { timeout: 600_000 },
  async (t) => {
    const root = temporaryDirectory('holdfast-copied-');
    const env = { HOLDFAST_DATABASE_ONLY: 'true', BACKUP_REPOSITORY: join(root, 'repository') };
    const production = await TestStack.create({ env });
    t.after(production.discard);
    await production.start();
    await production.query('CREATE DATABASE shop');
    await production.query('CREATE TABLE shop.orders (id CHAR(10) PRIMARY KEY)');
    await production.query("INSERT INTO shop.orders VALUES ('production')");
    await production.output('backup');
    await production.stop();
    const cluster = clusterOf(production);
    cpSync(production.dataDir, join(root, 'staging'), { recursive: true });

    const staging = await TestStack.create({ env, dataDir: join(root, 'staging') });
    t.after(staging.discard);
    await staging.start();
    await staging.query("UPDATE shop.orders SET id = 'staging'");
    await staging.output('backup');
    const copyOf = new RegExp(`is a copy of the cluster ${cluster}`);
    const [status, list] = [await staging.output('status'), await staging.output('backup', 'list')];
    t.diagnostic(status + list);
    assert.match(status, new RegExp(`${copyOf.source}.*npx holdfast backup adopt`));
    assert.match(list, new RegExp(`^Cluster ${clusterOf(staging)} ${copyOf.source}`, 'm'));

    // As on a new site, only the repository and its password are known.
    const BACKUP_PASSWORD = storedSecrets(pathsIn(production.dataDir).secrets)['backup'] ?? '';
    const kept = { ...env, BACKUP_PASSWORD };
    const restore = ['restore', '--of', join(root, 'lost'), '--data', join(root, 'link')];
    const restoredRows = async (...options: readonly string[]): Promise<readonly string[]> => {
      for (const name of ['link', 'disk'])
        rmSync(join(root, name), { recursive: true, force: true });
      mkdirSync(join(root, 'disk/lost+found'), { recursive: true });
      symlinkSync('disk', join(root, 'link'));
      await stdoutOf(startCli([...restore, ...options], kept));
      const restored = await TestStack.create({
        dataDir: join(root, 'link'),
        env: { HOLDFAST_DATABASE_ONLY: 'true' },
      });
      t.after(restored.kill);
      await restored.start();
      const rows = await restored.query('SELECT id FROM shop.orders');
      await restored.kill();
      return rows;
    };
    const { code, stderr } = await runCli(restore, kept);
    t.diagnostic(stderr);
    assert.notEqual(code, 0);
    assert.match(stderr, new RegExp(`Choose the cluster.*${copyOf.source}`));
    assert.deepEqual(await restoredRows('--cluster', cluster), ['production']);

    t.diagnostic(await staging.output('backup', 'adopt'));
    assert.doesNotMatch(await staging.output('status'), copyOf);
    await staging.stop();
    assert.deepEqual(await restoredRows(), ['staging']);
  },
);
