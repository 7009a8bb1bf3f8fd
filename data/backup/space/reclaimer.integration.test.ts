import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { run } from '../../../common/system/run.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { NEEDS_MOUNT, SmallVolume } from '../../../testing/harness/small-volume.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { Archive } from '../binlogs/archive.ts';
import { Repository } from '../repository/repository.ts';
import { Uploader } from '../repository/uploader.ts';
import {
  BINLOG,
  openUploader,
  receiveBinlog,
  repositoryIn,
  restic,
} from '../testing/repository.ts';
import { volumeOf } from './measure.ts';
import { Reclaimer } from './reclaimer.ts';

const OPTIONS = { skip: NEEDS_MOUNT, timeout: 600_000 };
const MB = 1e6;

/** Creates a repository on a volume of 100 MB, with a full backup of each size and one binlog. */
async function setUp(t: TestContext, sizes: readonly number[]) {
  const { signal } = t;
  const directory = temporaryDirectory('holdfast-reclaim-');
  const volume = new SmallVolume(join(directory, 'volume'), 100 * MB);
  t.after(() => volume[Symbol.dispose]());
  const location = join(volume.directory, 'restic');
  const repository = repositoryIn(directory, location);
  const { archive, uploader } = openUploader(directory, repository);
  receiveBinlog(archive);
  await repository.create();
  const data = join(directory, 'data');
  mkdirSync(data);
  const backUp = async (index: number, bytes: number): Promise<void> => {
    writeFileSync(join(data, 'table'), randomBytes(bytes));
    const { cluster, copies } = archive.catalog;
    const upload = { cluster, kind: 'copy', directory: data, names: ['.'], report() {} } as const;
    const { id: snapshot } = await repository.upload(upload, signal);
    const takenAt = Date.UTC(2026, 0, 1 + index);
    archive.setCopies([...copies, { snapshot, takenAt, provenAt: takenAt, executed: '', bytes }]);
  };
  for (const [index, bytes] of sizes.entries()) await backUp(index, bytes);
  await uploader.upload(signal);
  const events: string[] = [];
  const reclaimer = new Reclaimer({
    location,
    archive,
    uploader,
    say: (code, text) => events.push(`${code} ${text}`),
  });
  const reconcile = async (): Promise<void> => {
    const state = { volume: await volumeOf(location), failures: [uploader.failure] };
    await reclaimer.reconcile({ ...state, isIntact: true }, signal);
  };
  await reconcile();
  const listedDays = async () =>
    (await repository.archived())[0]?.catalog.copies.map(({ takenAt }) =>
      new Date(takenAt).getUTCDate(),
    );
  const bed = { directory, volume, location, repository, archive, uploader };
  return { ...bed, events, backUp, reconcile, listedDays };
}

slowTest(
  'a repository that is too full for the waiting binlogs gives up its oldest backup',
  OPTIONS,
  async (t) => {
    const { archive, repository, uploader, events, reconcile, listedDays } = await setUp(t, [
      45 * MB,
      10 * MB,
      10 * MB,
    ]);
    receiveBinlog(archive);
    writeFileSync(`${archive.nextPrefix('mysql-1')}binlog.000002`, randomBytes(30 * MB));
    for (const round of [1, 2]) {
      await uploader.uploadNew(t.signal);
      assert.match(uploader.problem ?? '', /is out of space/, `round ${round}`);
      await reconcile();
    }
    assert.deepEqual(await listedDays(), [2, 3]);
    await uploader.upload(t.signal);
    await reconcile();
    assert.equal(uploader.problem, undefined);
    assert.equal(events.length, 1);
    assert.match(events[0] ?? '', /^BACKUP_DISCARDED the full backup of 2026-01-01T00:00:00Z/);
    await repository.check(1, 1, t.signal);
  },
);

slowTest(
  'a repository without one free byte frees space, but keeps its last backup and its binlogs',
  OPTIONS,
  async (t) => {
    const bed = await setUp(t, [20 * MB, 20 * MB]);
    const { directory, volume, location, repository, archive, reconcile, listedDays } = bed;
    const partial = join(location, 'data/00', `${'0'.repeat(64)}-tmp-123`);
    writeFileSync(partial, '');
    volume.fill();
    await assert.rejects(repository.tidy(archive.catalog.cluster, ['']), { code: 'DISK_FULL' });
    await reconcile();
    assert.deepEqual(await listedDays(), [1, 2], 'a prune comes first');
    assert.equal(existsSync(partial), false);
    await reconcile();
    assert.deepEqual(await listedDays(), [2]);
    assert.ok(((await volumeOf(location))?.freeBytes ?? 0) > 15 * MB);
    assert.ok(statSync(join(location, 'holdfast-reserve')).size >= 16 * 2 ** 20);

    volume.fill();
    await reconcile();
    assert.deepEqual(await listedDays(), [2]);
    const back = join(directory, 'back');
    await repository.restore({ binlogsOf: archive.catalog.cluster }, { directory: back }, t.signal);
    await repository.restore(
      Archive.read(back).copies[0]?.snapshot ?? '',
      { directory: back },
      t.signal,
    );
    for (const [restored, original] of [
      ['table', join(directory, 'data/table')],
      ['binlogs/000001-mysql-1-binlog.000001', BINLOG],
    ] as const)
      assert.ok(readFileSync(join(back, restored)).equals(readFileSync(original)), restored);
  },
);

slowTest(
  'a backup that filled the repository before a catalog listed it replaces the older one',
  OPTIONS,
  async (t) => {
    const { volume, repository, uploader, backUp, reconcile, listedDays } = await setUp(t, [
      30 * MB,
    ]);
    await backUp(1, 20 * MB);
    volume.fill();
    await reconcile();
    assert.deepEqual(await listedDays(), [1]);
    await reconcile();
    assert.deepEqual(await listedDays(), [2]);
    await uploader.upload(t.signal);
    await repository.check(1, 1, t.signal);
  },
);

slowTest('a prune repacks a file that takes most of the reserve', OPTIONS, async (t) => {
  const { volume, location, archive, uploader, reconcile } = await setUp(t, [MB]);
  const prefix = archive.nextPrefix('mysql-1');
  writeFileSync(`${prefix}binlog.000001`, randomBytes(10 * MB));
  writeFileSync(`${prefix}binlog.000002`, randomBytes(2 * MB));
  await uploader.upload(t.signal);
  rmSync(`${prefix}binlog.000001`);
  await uploader.upload(t.signal);
  volume.fill();
  await reconcile();
  assert.ok(((await volumeOf(location))?.freeBytes ?? 0) > 8 * MB);
});

slowTest('an upload that hangs on a full volume fails as out of space', OPTIONS, async (t) => {
  const { directory, volume, location } = await setUp(t, [MB]);
  const pipe = join(directory, 'never-written');
  await run(['mkfifo', pipe]);
  const hanging = { ...restic, extraArgs: [`--cacert=${pipe}`] };
  const repository = new Repository({
    restic: hanging,
    location,
    password: 'a',
    cacheDir: directory,
  });
  volume.fill();
  const upload = { cluster: 'c', kind: 'copy', directory, names: ['data'], report() {} } as const;
  await assert.rejects(repository.upload(upload, t.signal), {
    code: 'DISK_FULL',
    cause: new Error('restic made no progress'),
  });
});

slowTest(
  'no second backup is deleted while the space of the first is pending',
  OPTIONS,
  async (t) => {
    const { volume, location, reconcile, listedDays } = await setUp(t, [15 * MB, 15 * MB, 15 * MB]);
    // Open files delay the release of their space, as btrfs and ZFS do for all files.
    const packs = readdirSync(join(location, 'data'), { recursive: true, encoding: 'utf8' }).map(
      (name) => openSync(join(location, 'data', name), 'r'),
    );
    try {
      volume.fill();
      for (let round = 0; round < 3; round += 1) await reconcile();
      assert.deepEqual(await listedDays(), [2, 3]);
    } finally {
      for (const pack of packs) closeSync(pack);
    }
  },
);

slowTest('offloaded binlogs are restored after later uploads and a prune', OPTIONS, async (t) => {
  const { directory, repository, archive } = await setUp(t, [MB]);
  const mustOffload = (): boolean => true;
  const uploader = new Uploader({ archive, repository, directory, uploadMs: 5000, mustOffload });
  for (const member of ['mysql-1', 'mysql-2']) {
    receiveBinlog(archive, member);
    await uploader.upload(t.signal);
  }
  await uploader.upload(t.signal);
  await uploader.upload(t.signal);
  await uploader.prune(t.signal);
  const names = ['000001-mysql-1', '000002-mysql-1', '000003-mysql-2'].map(
    (prefix) => `binlogs/${prefix}-binlog.000001`,
  );
  const local = names.map((name) => existsSync(join(archive.directory, name)));
  assert.deepEqual(local, [false, false, true]);
  const back = { directory: join(directory, 'back'), names };
  await repository.restore({ binlogsOf: archive.catalog.cluster }, back, t.signal);
  for (const name of names)
    assert.ok(readFileSync(join(back.directory, name)).equals(readFileSync(BINLOG)), name);
});
