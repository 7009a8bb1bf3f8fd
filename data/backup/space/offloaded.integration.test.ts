import assert from 'node:assert/strict';
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { TestContext } from 'node:test';
import { findRestic } from '../../../platform/local/programs/programs.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { Archive } from '../binlogs/archive.ts';
import { changes } from '../commands/changes.ts';
import { gatherBinlogs } from '../full/gather-binlogs.ts';
import { Repository } from '../repository/repository.ts';
import { Uploader } from '../repository/uploader.ts';

const OPTIONS = { timeout: 170_000 };
const BINLOG = join(import.meta.dirname, '../testing/three-transactions.binlog');
const NAMES = ['000001-mysql-1-binlog.000001', '000002-mysql-1-binlog.000001'];

/** Creates an archive of two binlogs, of which the first is offloaded. */
async function setUp({ signal }: TestContext) {
  const restic = await findRestic();
  const directory = temporaryDirectory('holdfast-offloaded-');
  const [location, cacheDir] = [join(directory, 'restic'), join(directory, 'cache')];
  const repository = new Repository({ restic, location, password: 'a', cacheDir });
  const archive = Archive.open(join(directory, 'archive'), '9.7.4');
  const mustOffload = (): boolean => true;
  const uploader = new Uploader({ archive, repository, directory, uploadMs: 5000, mustOffload });
  const receive = (): void => {
    copyFileSync(BINLOG, `${archive.nextPrefix('mysql-1')}binlog.000001`);
    archive.look();
  };
  archive.begin(new Map());
  receive();
  receive();
  await uploader.upload(signal);
  return { directory, repository, archive, uploader, receive };
}

slowTest('the verification of a lagging backup gets the offloaded binlogs', OPTIONS, async (t) => {
  const { archive, repository } = await setUp(t);
  assert.deepEqual(archive.pathsBeyond(new Map()).map(existsSync), [false, true]);
  const directory = temporaryDirectory('holdfast-offloaded-');
  const paths = await gatherBinlogs(
    { archive, repository, directory, signal: t.signal },
    new Map(),
  );
  assert.deepEqual(
    paths.map((path) => basename(path)),
    NAMES,
  );
  for (const path of paths) assert.ok(readFileSync(path).equals(readFileSync(BINLOG)), path);
});

slowTest('`backup changes` downloads a binlog that is offloaded meanwhile', OPTIONS, async (t) => {
  const { directory, repository, uploader, receive } = await setUp(t);
  let downloads = 0;
  const openRepository = async (): Promise<Repository> => {
    downloads += 1;
    if (downloads === 1) {
      receive();
      await uploader.upload(t.signal);
    }
    return repository;
  };
  assert.equal(await changes({ directory, openRepository, from: 0, to: Infinity }), 0);
  assert.equal(downloads, 2);
});
