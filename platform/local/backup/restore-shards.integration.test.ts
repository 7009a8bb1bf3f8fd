import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Repository } from '../../../data/backup/repository/repository.ts';
import { repositoryIn } from '../../../data/backup/testing/repository.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { isUnannounced } from './restore-shards.ts';

const directory = temporaryDirectory('holdfast-shards-');
const REFUSED = /Nothing was restored, because shard 1 may have backups that cannot be read/;

const open = (name: string, password?: string): Repository =>
  repositoryIn(directory, join(directory, name), password);

function includes(repository: Repository, clusters: readonly string[] = []): Promise<boolean> {
  const repositories = { repository, password: '', ofShard: () => repository };
  return isUnannounced(1, { repositories, target: 'newest', clusters }, () => undefined);
}

test("a restore skips a shard only if --cluster excludes the shard, or nothing exists at the location of the shard's backup repository", async () => {
  assert.equal(await includes(open('absent')), false);
  mkdirSync(join(directory, 'unmounted'));
  await assert.rejects(includes(open('unmounted')), REFUSED);
  assert.equal(await includes(open('unmounted'), ['first']), false);
});

test('an I/O error while opening a backup repository is reported as an access failure, not as a missing repository', async () => {
  mkdirSync(join(directory, 'loop'));
  symlinkSync('config', join(directory, 'loop', 'config'));
  await assert.rejects(open('loop').find(), /Accessing .* failed: .*too many levels/);
});

test(
  "a restore is refused if a shard's backup repository rejects the password or has unreadable snapshots",
  { timeout: 120_000 },
  async () => {
    await open('shard').create();
    await assert.rejects(includes(open('shard', 'b')), REFUSED);
    const snapshots = join(directory, 'shard', 'snapshots');
    // Write a corrupt snapshot file. Its name must be the SHA-256 of its content, because restic
    // would otherwise see a checksum mismatch and retry for a minute.
    const content = Buffer.alloc(100, 1);
    writeFileSync(join(snapshots, hash('sha256', content)), content);
    await assert.rejects(includes(open('shard')), REFUSED);
  },
);
