import assert from 'node:assert/strict';
import {
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { UPLOADED } from '../binlogs/archive.ts';
import { remove } from '../commands/remove.ts';
import { findRestore } from '../restore/restore.ts';
import { openUploader, repositoryIn, restic } from '../testing/repository.ts';
import { Repository } from './repository.ts';

/* Copies a backup process's working directory, as a VM clone or a volume snapshot does. */

const LIMIT = { timeout: 120_000 };

const inWeeks = (weeks: number): number => Date.now() + weeks * 7 * 24 * 3600 * 1000;

async function setUp(t: TestContext, location = 'restic') {
  const root = temporaryDirectory('holdfast-fork-');
  const repository = repositoryIn(root, join(root, location));
  const forks: string[] = [];
  /** Starts an uploader. Each upload is recognized by its epoch. */
  const start = (name: string, to = repository) => {
    const onFork = (): number => forks.push(name);
    const { archive, uploader } = openUploader(join(root, name), to, { onFork });
    const upload = (epoch: number): Promise<void> => {
      archive.note({ epoch, undone: '' });
      return uploader.uploadNew(t.signal);
    };
    /** Takes a full backup, and lists it under each of these times. @returns its snapshot */
    const backUp = async (...times: readonly number[]): Promise<string> => {
      const { id: snapshot } = await uploader.withoutPrune(() => {
        const full = {
          cluster: archive.catalog.cluster,
          directory: join(root, 'data'),
          names: ['.'],
        };
        return to.upload({ ...full, kind: 'copy', report() {} }, t.signal);
      });
      const copies = times.map((takenAt) => ({
        snapshot,
        takenAt,
        provenAt: 2,
        bytes: 4,
        executed: '',
      }));
      await uploader.upload(t.signal, () =>
        archive.setCopies([...archive.catalog.copies, ...copies]),
      );
      return snapshot;
    };
    return { archive, uploader, upload, backUp };
  };
  const production = start('production');
  const { cluster } = production.archive.catalog;
  mkdirSync(join(root, 'data'));
  writeFileSync(join(root, 'data/table'), 'rows');
  const snapshot = await production.backUp(1);
  return {
    root,
    repository,
    forks,
    start,
    production,
    cluster,
    snapshot,
    copy: (name: string) => cpSync(join(root, 'production'), join(root, name), { recursive: true }),
    /** The cluster that a restore selects. */
    chosen: async (target, id?: string) =>
      (await findRestore(repository, target, id)).archived.catalog.cluster,
    /** The epoch of each cluster's latest upload, the original ID first. */
    epochs: async () =>
      (await repository.archived())
        .toSorted((a, b) => +(b.catalog.cluster === cluster) - +(a.catalog.cluster === cluster))
        .map(({ catalog }) => catalog.epoch),
  };
}

/** The catalog's epoch does not count as a change, so these tests force each upload. */
async function send(one, epoch: number, t: TestContext): Promise<void> {
  one.archive.note({ epoch, undone: '' });
  await one.uploader.upload(t.signal);
}

test("a copy neither continues nor prunes the stopped original's backups", LIMIT, async (t) => {
  const { repository, forks, start, cluster, snapshot, copy, epochs } = await setUp(t);
  copy('staging');
  const staging = start('staging');
  await send(staging, 66, t);
  await staging.uploader.prune(t.signal);
  assert.deepEqual([forks, await epochs()], [['staging'], [0, 66]]);
  assert.match(
    staging.uploader.notice,
    new RegExp(`a copy of the cluster ${cluster}.*backup adopt`),
  );
  assert.equal(await repository.read(snapshot, 'table'), 'rows');
});

slowTest('a declared move takes over the backups, and expires them', LIMIT, async (t) => {
  const { repository, forks, start, cluster, copy, chosen } = await setUp(t);
  copy('moved');
  const moved = start('moved');
  await moved.backUp(...[1, 2, 3, 4, 5, 6, 7].map(inWeeks));
  const own = moved.archive.catalog.cluster;
  await assert.rejects(chosen('newest'), /Choose the cluster.*which is a copy of the cluster/);
  const adopt = async (): Promise<void> => {
    await moved.uploader.adopt();
    await moved.upload(1);
    await moved.uploader.prune(t.signal);
    assert.equal(moved.uploader.notice, undefined);
  };
  await adopt();
  assert.deepEqual([await chosen('newest'), await chosen({ at: 1 }, own)], [own, cluster]);

  // The original's return cancels the declaration, so its backups do not expire.
  await start('production').upload(2);
  await moved.backUp(inWeeks(8));
  await moved.uploader.prune(t.signal);
  assert.match(moved.uploader.notice, /a copy of/);
  await assert.rejects(chosen('newest'), /Choose the cluster/);
  await adopt();
  const hosts = new Set((await repository.snapshots()).map(({ hostname }) => hostname));
  assert.deepEqual([forks, [...hosts]], [['moved'], [own]]);
});

slowTest('an adoption by a long-running copy deletes nothing at once', LIMIT, async (t) => {
  const { repository, start, production, copy, chosen, cluster } = await setUp(t);
  copy('staging');
  const staging = start('staging');
  await staging.upload(66);
  const times = [-8, -7, -6, -5, -4, -3, -2, -1, 0].map(inWeeks);
  // The original's backup of today precedes the copy's.
  const snapshot = await production.backUp(Math.max(...times) - 1);
  await staging.backUp(...times);
  await staging.uploader.adopt();
  await staging.upload(67);
  await staging.uploader.prune(t.signal);
  assert.equal(await repository.read(snapshot, 'table'), 'rows');
  assert.equal(await chosen('newest', cluster), cluster);
});

slowTest(
  'a snapshot that is rolled back in place leaves the later backups alone',
  LIMIT,
  async (t) => {
    const { root, forks, start, production, copy, epochs } = await setUp(t);
    copy('snapshot');
    await send(production, 2, t);
    cpSync(join(root, 'snapshot'), join(root, 'production'), { recursive: true });
    const rolledBack = start('production');
    await rolledBack.upload(9);
    assert.deepEqual([forks, await epochs()], [['production'], [2, 9]]);
    assert.match(rolledBack.uploader.notice, /a branch of the cluster .*rolled back/);
  },
);

slowTest('a repository that was copied along is continued, but no other one', LIMIT, async (t) => {
  const { root, repository, forks, start, cluster, copy } = await setUp(t, 'production/restic');
  copy('staging');
  const staging = start('staging', repositoryIn(root, join(root, 'staging/restic')));
  await staging.upload(2);
  assert.deepEqual([forks, staging.uploader.catalog.copies.length], [[], 1]);
  const misconfigured = start('staging', repository);
  await misconfigured.upload(3);
  assert.deepEqual([forks, misconfigured.archive.catalog.origin?.cluster], [['staging'], cluster]);
});

slowTest(
  'a place that is stored as a string survives a reboot, but not a copy',
  LIMIT,
  async (t) => {
    const { root, forks, start, copy, epochs } = await setUp(t);
    const path = join(root, 'production/lineage.json');
    const place = `earlier-boot,1,${statSync(join(root, 'production')).ino}`;
    writeFileSync(path, JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), place }));
    copy('staging');
    await start('staging').upload(66);
    await start('production').upload(2);
    assert.deepEqual([forks, await epochs()], [['staging'], [2, 66]]);
  },
);

slowTest('a restart after an unconfirmed upload is no fork', LIMIT, async (t) => {
  const { root, forks, start, production, epochs } = await setUp(t);
  const receipt = join(root, 'production/uploaded.json');
  cpSync(receipt, join(root, 'receipt'));
  await send(production, 2, t);
  renameSync(join(root, 'receipt'), receipt);
  await start('production').upload(3);
  assert.deepEqual([forks, await epochs()], [[], [3]]);
});

slowTest('untagged uploads are adopted once, and foreign afterward', LIMIT, async (t) => {
  const { root, repository, forks, start, cluster } = await setUp(t);
  const directory = join(root, 'production/archive');
  const untagged = { cluster, kind: 'binlogs', directory, names: UPLOADED, report() {} } as const;
  await repository.forget((await repository.uploadsOf(cluster)).map(({ id }) => id));
  await repository.upload(untagged, t.signal);
  rmSync(join(root, 'production/lineage.json'));
  const upgraded = start('production');
  await upgraded.upload(2);
  await upgraded.uploader.upload(t.signal);
  await upgraded.uploader.prune(t.signal);
  assert.deepEqual([forks, (await repository.uploadsOf(cluster)).length], [[], 3], 'no prune yet');
  await repository.upload(untagged, t.signal);
  await upgraded.uploader.prune(t.signal);
  assert.deepEqual([forks, (await repository.uploadsOf(cluster)).length], [['production'], 4]);
});

slowTest('a cluster whose backups were removed starts over', LIMIT, async (t) => {
  const { repository, forks, start } = await setUp(t);
  await repository.forget((await repository.snapshots()).map(({ id }) => id));
  const returned = start('production');
  await returned.upload(2);
  assert.deepEqual([forks, returned.uploader.catalog.copies], [['production'], []]);
});

slowTest('only a retired cluster is removed, and only when confirmed', LIMIT, async (t) => {
  const { root, repository, cluster, snapshot } = await setUp(t);
  const old = { ...restic, extraArgs: ['--time=2026-01-01 00:00:00'] };
  const upload = { cluster: 'retired', kind: 'copy', directory: root, names: ['data'] } as const;
  const options = { location: repository.location, password: 'a', cacheDir: join(root, 'cache') };
  await new Repository({ ...options, restic: old }).upload({ ...upload, report() {} }, t.signal);
  await assert.rejects(remove(repository, { cluster, yes: true }), /may still be running/);
  await assert.rejects(remove(repository, { cluster: 'retire', yes: true }), /has no backups/);
  const hosts = async () => [...new Set((await repository.snapshots()).map((one) => one.hostname))];
  assert.equal(await remove(repository, { cluster: 'retired' }), 1);
  assert.deepEqual(await hosts(), ['retired', cluster]);
  assert.equal(await remove(repository, { cluster: 'retired', yes: true }), 0);
  assert.deepEqual(await hosts(), [cluster]);
  assert.equal(await repository.read(snapshot, 'table'), 'rows');
});
