import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Repository } from '../../../backup/repository.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { temporaryDirectory } from '../../../proof/harness/directory.ts';
import { findRestic } from '../programs/programs.ts';
import { isUnannounced } from './restore-shards.ts';

const restic = await findRestic({ cacheDir: CACHE_DIR, report: () => undefined });
const directory = temporaryDirectory('holdfast-shards-');
const REFUSED = /Nothing was restored, because shard 1 may have backups that cannot be read/;

const open = (name: string, password = 'a'): Repository =>
  new Repository({
    restic,
    password,
    location: join(directory, name),
    cacheDir: join(directory, 'cache'),
  });

function includes(repository: Repository, clusters: readonly string[] = []): Promise<boolean> {
  const repositories = { repository, password: '', ofShard: () => repository };
  return isUnannounced(1, { repositories, target: 'newest', clusters }, () => undefined);
}

test("a restore skips a shard only if its backup repository's location does not exist, or --cluster excludes it", async () => {
  assert.equal(await includes(open('absent')), false);
  mkdirSync(join(directory, 'unmounted'));
  await assert.rejects(includes(open('unmounted')), REFUSED);
  assert.equal(await includes(open('unmounted'), ['first']), false);
});

test('does not mistake an I/O error for a missing repository', async () => {
  mkdirSync(join(directory, 'loop'));
  symlinkSync('config', join(directory, 'loop', 'config'));
  await assert.rejects(open('loop').find(), /Accessing .* failed: .*too many levels/);
});

test(
  "refuses to restore if a shard's repository has a different password or unreadable snapshots",
  { timeout: 120_000 },
  async () => {
    await open('shard').create();
    await assert.rejects(includes(open('shard', 'b')), REFUSED);
    const snapshots = join(directory, 'shard', 'snapshots');
    // Writes a corrupt snapshot file. It is named after its SHA-256, because restic would retry a
    // checksum mismatch for a minute.
    const content = Buffer.alloc(100, 1);
    writeFileSync(join(snapshots, hash('sha256', content)), content);
    await assert.rejects(includes(open('shard')), REFUSED);
  },
);
