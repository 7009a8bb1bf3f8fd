import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { TestContext } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { changes } from '../commands/changes.ts';
import { gatherBinlogs } from '../full/gather-binlogs.ts';
import type { Repository } from '../repository/repository.ts';
import { BINLOG, openUploader, receiveBinlog, repositoryIn } from '../testing/repository.ts';

const OPTIONS = { timeout: 170_000 };
const NAMES = ['000001-mysql-1-binlog.000001', '000002-mysql-1-binlog.000001'];

/** Creates an archive of two binlogs, of which the first is offloaded. */
async function setUp({ signal }: TestContext) {
  const directory = temporaryDirectory('holdfast-offloaded-');
  const repository = repositoryIn(directory);
  const { archive, uploader } = openUploader(directory, repository, { mustOffload: () => true });
  const receive = (): void => receiveBinlog(archive);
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
