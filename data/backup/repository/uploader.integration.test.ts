import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { argvOf } from '../../../common/system/run.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { openUploader, repositoryIn, restic } from '../testing/repository.ts';
import { Uploader } from './uploader.ts';

/* Tests concurrent uploads, prunes, integrity checks and restores in one repository. */

const LIMIT = { timeout: 170_000 };
const SIGNAL = new AbortController().signal;
const root = temporaryDirectory('holdfast-uploader-');

/** Creates a repository and uploads an empty archive to it. */
async function setUp(name: string) {
  const directory = join(root, name);
  const location = join(directory, 'restic');
  const repository = repositoryIn(directory);
  const { archive, uploader } = openUploader(directory, repository);
  await uploader.uploadNew(SIGNAL);
  const { cluster } = archive.catalog;
  return { directory, location, repository, archive, uploader, cluster };
}

const countIn = (location: string, kind: string): number =>
  readdirSync(join(location, kind)).length;

/**
 * Takes the repository's exclusive lock and returns a function that releases it. This works because
 * `restic key passwd` holds the lock while it waits for the new password.
 */
async function lock(location: string): Promise<() => Promise<unknown>> {
  const [program = '', ...args] = argvOf(restic, ['key', 'passwd', '--no-cache']);
  const env = { ...process.env, ...restic.env, RESTIC_REPOSITORY: location, RESTIC_PASSWORD: 'a' };
  const child = spawn(program, args, { env, stdio: ['pipe', 'ignore', 'ignore'] });
  const ended = once(child, 'exit');
  after(() => child.kill('SIGKILL'));
  await waitFor('the lock', async () => countIn(location, 'locks') > 0, 60_000);
  return () => {
    child.stdin.end();
    return ended;
  };
}

test(
  'the reported age of the last upload grows while a lock blocks uploads, but not while there is nothing to upload',
  LIMIT,
  async (t) => {
    const { directory, location, repository, archive, uploader } = await setUp('age');
    const copiesAfterRestart = (): number =>
      new Uploader({ archive, repository, directory, uploadMs: 5000 }).catalog.copies.length;
    const uploadedAt = uploader.currentAt;
    const unlock = await lock(location);
    await uploader.uploadNew(SIGNAL);
    const idleAt = uploader.currentAt;
    assert.ok(idleAt > uploadedAt);

    archive.setCopies([{ snapshot: 'a', takenAt: 1, provenAt: 2, bytes: 3, executed: '' }]);
    await uploader.uploadNew(SIGNAL);
    assert.deepEqual([uploader.currentAt, uploader.problem], [idleAt, undefined]);
    assert.equal(copiesAfterRestart(), 0, 'only what was uploaded is offered');
    const later = performance.now() + 66_000;
    const clock = t.mock.method(performance, 'now', () => later);
    assert.match(uploader.problem ?? '', /is not responding, or is locked by a prune/);
    clock.mock.restore();

    await unlock();
    await uploader.uploadNew(SIGNAL);
    assert.ok(uploader.currentAt > idleAt);
    assert.equal(copiesAfterRestart(), 1);
  },
);

slowTest(
  'uploads continue during a prune, but no prune runs during an integrity check',
  LIMIT,
  async () => {
    const { location, repository, uploader } = await setUp('prune');
    await uploader.upload(SIGNAL);
    await uploader.upload(SIGNAL);
    await uploader.withoutPrune(async () => {
      await Promise.all([repository.check(1, 1, SIGNAL), uploader.prune(SIGNAL)]);
    });
    assert.equal(countIn(location, 'snapshots'), 3);

    const order: string[] = [];
    const pruning = uploader.prune(SIGNAL).then(() => order.push('prune'));
    const checking = uploader.withoutPrune(async () => order.push('check'));
    await waitFor('the first step', async () => countIn(location, 'locks') > 0, 60_000, 5);
    await Promise.all([
      pruning,
      checking,
      uploader.upload(SIGNAL).then(() => order.push('upload')),
    ]);
    assert.deepEqual([order, uploader.problem], [['upload', 'prune', 'check'], undefined]);
  },
);

slowTest(
  'each prune of the backup repository repacks a limited amount of data, and reports whether another prune is needed',
  LIMIT,
  async () => {
    const { directory, repository, cluster } = await setUp('bounded');
    const data = join(directory, 'data');
    mkdirSync(data);
    const names = Array.from({ length: 400 }, (_, index) => String(index).padStart(3, '0'));
    for (const name of names) writeFileSync(join(data, name), randomBytes(500_000));
    const upload = { cluster, kind: 'copy', directory: data, report: () => undefined } as const;
    await repository.upload({ ...upload, names }, SIGNAL);
    // Keep only every second file, so that the prune must repack all of restic's pack files.
    const half = names.filter((_, index) => index % 2 === 0);
    const { id } = await repository.upload({ ...upload, names: half }, SIGNAL);
    let prunes = 1;
    while (!(await repository.tidy(cluster, [id])) && prunes < 10) prunes += 1;
    assert.ok(prunes > 1 && prunes < 10, `${prunes} prunes`);
    await repository.check(1, 1, SIGNAL);
  },
);

slowTest('a lock does not block a restore', LIMIT, async () => {
  const { directory, location, repository, cluster } = await setUp('locked');
  const unlock = await lock(location);
  const back = { directory: join(directory, 'back') };
  await repository.restore({ binlogsOf: cluster }, back, SIGNAL);
  assert.match(readFileSync(join(back.directory, 'archive.json'), 'utf8'), /"format": 1/);
  await unlock();
});
