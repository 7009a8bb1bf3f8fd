import assert from 'node:assert/strict';
import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { CACHE_DIR } from '../../common/paths.ts';
import { temporaryDirectory } from '../../harness/directory.ts';
import { findRestic } from '../../platform/local/programs/programs.ts';
import { slowTest } from '../../testing/tiers.ts';
import { Archive, UPLOADED } from '../binlogs/archive.ts';
import { remove } from '../commands/remove.ts';
import { Repository } from './repository.ts';
import { Uploader } from './uploader.ts';

/* Copies a backup process's working directory, as a VM clone or a volume snapshot does. */

const LIMIT = { timeout: 120_000 };
const restic = await findRestic({ cacheDir: CACHE_DIR, report: () => undefined });

async function setUp(t: TestContext) {
  const root = temporaryDirectory('holdfast-fork-');
  const options = {
    restic,
    location: join(root, 'restic'),
    password: 'a',
    cacheDir: join(root, 'cache'),
  };
  const repository = new Repository(options);
  const forks: string[] = [];
  /** Starts an uploader. Each upload is recognized by its epoch. */
  const start = (name: string) => {
    const directory = join(root, name);
    const archive = Archive.open(join(directory, 'archive'), '9.7.4');
    if (archive.catalog.sections.length === 0) archive.begin(new Map());
    const onFork = (): number => forks.push(name);
    const uploader = new Uploader({ archive, repository, directory, uploadMs: 5000, onFork });
    const upload = (epoch: number): Promise<void> => {
      archive.note({ epoch, undone: '' });
      return uploader.uploadNew(t.signal);
    };
    return { archive, uploader, upload };
  };
  const production = start('production');
  const { cluster } = production.archive.catalog;
  await repository.create();
  mkdirSync(join(root, 'data'));
  writeFileSync(join(root, 'data/table'), 'rows');
  const full = { cluster, kind: 'copy', directory: join(root, 'data'), names: ['.'] } as const;
  const { id: snapshot } = await repository.upload({ ...full, report() {} }, t.signal);
  production.archive.setCopies([{ snapshot, takenAt: 1, provenAt: 2, bytes: 4, executed: '' }]);
  await production.uploader.upload(t.signal);
  return {
    root,
    options,
    repository,
    forks,
    start,
    production,
    cluster,
    snapshot,
    copy: (name: string) => cpSync(join(root, 'production'), join(root, name), { recursive: true }),
    /** The epoch of each cluster's latest upload, the original ID first. */
    epochs: async () =>
      (await repository.archived())
        .toSorted((a, b) => +(b.catalog.cluster === cluster) - +(a.catalog.cluster === cluster))
        .map(({ catalog }) => catalog.epoch),
  };
}

function waitOutLease(t: TestContext): void {
  const now = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => now() + 91_000);
}

/** The catalog's epoch does not count as a change, so these tests force each upload. */
async function send(one, epoch: number, t: TestContext): Promise<void> {
  one.archive.note({ epoch, undone: '' });
  await one.uploader.upload(t.signal);
}

test("a copy neither shadows nor prunes the original's backups", LIMIT, async (t) => {
  const { repository, forks, start, production, snapshot, copy, epochs } = await setUp(t);
  copy('staging');
  const staging = start('staging');
  staging.archive.setCopies([]);
  await staging.upload(66);
  await staging.uploader.prune(t.signal);
  await assert.rejects(staging.uploader.upload(t.signal), /was moved or copied/);
  await send(production, 2, t);
  waitOutLease(t);
  await send(staging, 66, t);
  await staging.uploader.prune(t.signal);
  assert.deepEqual([forks, await epochs()], [['staging'], [2, 66]]);
  assert.equal(await repository.read(snapshot, 'table'), 'rows');
});

slowTest(
  'a moved installation continues its history, and its original does not',
  LIMIT,
  async (t) => {
    const { forks, start, copy, epochs } = await setUp(t);
    copy('moved');
    const moved = start('moved');
    waitOutLease(t);
    await send(moved, 5, t);
    await moved.uploader.prune(t.signal);
    assert.deepEqual([forks, await epochs(), moved.uploader.catalog.copies.length], [[], [5], 1]);
    const original = start('production');
    await send(original, 9, t);
    assert.deepEqual([forks, await epochs()], [['production'], [5, 9]]);
    assert.deepEqual(original.uploader.catalog.copies, []);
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
  const { root, options, repository, cluster, snapshot } = await setUp(t);
  const old = { ...restic, extraArgs: ['--time=2026-01-01 00:00:00'] };
  const upload = { cluster: 'retired', kind: 'copy', directory: root, names: ['data'] } as const;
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
