import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { upgradeCatalog } from '../../../common/upgrades/backup-catalog.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { repositoryIn } from '../testing/repository.ts';
import { startS3 } from '../testing/s3.ts';
import { type Upload } from './repository.ts';

const LIMIT = { timeout: 60_000 };
const SIGNAL = new AbortController().signal;

const directory = temporaryDirectory('holdfast-repository-');
mkdirSync(join(directory, 'data'));
writeFileSync(join(directory, 'data', 'file'), 'x'.repeat(10_000));
writeFileSync(join(directory, 'data', 'archive.json'), '{"epoch":7}');

const at = (location: string, password?: string) => repositoryIn(directory, location, password);
const upload = (cluster: string, kind: Upload['kind'] = 'copy'): Upload => ({
  cluster,
  kind,
  directory: join(directory, 'data'),
  names: ['.'],
  report: () => undefined,
});

test('an uploaded snapshot can be restored until it is pruned', LIMIT, async (context) => {
  const { port, server } = await startS3();
  context.after(() => server.close().closeAllConnections());
  process.env['AWS_ACCESS_KEY_ID'] = 'a';
  process.env['AWS_SECRET_ACCESS_KEY'] = 'b';
  const repository = at(`s3:http://127.0.0.1:${port}/bucket/backups`);
  await repository.create();
  await repository.create();
  const first = await repository.upload(upload('one'), SIGNAL);
  const second = await repository.upload(upload('one'), SIGNAL);
  await repository.upload(upload('one', 'binlogs'), SIGNAL);
  const { id: snapshot } = await repository.upload(upload('one', 'binlogs'), SIGNAL);
  const [archived, ...others] = await repository.archived();
  assert.deepEqual([archived?.catalog, others], [upgradeCatalog({ epoch: 7 }), []]);
  assert.ok(archived?.snapshot.startsWith(snapshot), 'the last one');
  await repository.tidy('one', [second.id]);
  await assert.rejects(repository.read(first.id, 'file'));
  await repository.restore(
    second.id,
    { directory: join(directory, 'back'), names: ['file'] },
    SIGNAL,
  );
  assert.equal(readFileSync(join(directory, 'back', 'file'), 'utf8'), 'x'.repeat(10_000));
});

test(
  'a repair rebuilds a deleted restic index, and the next upload replaces deleted data files',
  LIMIT,
  async () => {
    const location = join(directory, 'mended');
    await at(location).create();
    const { id } = await at(location).upload(upload('one'), SIGNAL);
    const lose = (what: string): void => {
      for (const name of readdirSync(join(location, what))) {
        rmSync(join(location, what, name), { recursive: true });
      }
      rmSync(join(directory, 'cache'), { recursive: true, force: true });
    };
    const back = { directory: join(directory, 'whole') };
    lose('index');
    await assert.rejects(at(location).restore(id, back, SIGNAL), /holdfast backup repair/);
    assert.deepEqual(readdirSync(join(location, 'index')), [], 'a restore only reads');
    await at(location).rebuildIndex();
    await at(location).restore(id, back, SIGNAL);
    lose('data');
    // Delete the index too. Otherwise restic retries reading the lost data for a minute.
    lose('index');
    const repository = at(location);
    await assert.rejects(
      repository.restore(id, { ...back, mayRepair: true }, SIGNAL),
      /is corrupt/,
    );
    await repository.upload(upload('one'), SIGNAL);
    await repository.restore(id, back, SIGNAL);
    assert.equal(readFileSync(join(back.directory, 'file'), 'utf8'), 'x'.repeat(10_000));
  },
);

test('each error from the backup repository states its cause and remedy', LIMIT, async () => {
  const location = join(directory, 'repository');
  const repository = at(location);
  const fails = (work: Promise<unknown>, message: RegExp): Promise<void> =>
    assert.rejects(work, { name: 'Problem', message });
  await fails(repository.archived(), /^There is no backup repository in \S+\. Mount its disk/);
  await repository.create();
  const { id } = await repository.upload(upload('one'), SIGNAL);
  await fails(at(location, 'guess').archived(), /^Wrong password .*\. Set BACKUP/);
  const away = at('s3:http://127.0.0.1:9/bucket');
  await fails(away.archived(), /cannot be reached\. Check its server/);

  const packs = readdirSync(join(location, 'data'), { recursive: true, encoding: 'utf8' })
    .map((name) => join(location, 'data', name))
    .filter((path) => statSync(path).isFile());
  await repository.check(1, 1, SIGNAL);
  for (const pack of packs) {
    const bytes = readFileSync(pack);
    bytes[bytes.length >> 1] = (bytes[bytes.length >> 1] ?? 0) ^ 1;
    rmSync(pack);
    writeFileSync(pack, bytes);
  }
  await fails(repository.check(1, 1, SIGNAL), /is corrupt\. Recover its missing files/);
  for (const pack of packs) {
    const { size } = statSync(pack);
    rmSync(pack);
    writeFileSync(pack, Buffer.alloc(size));
  }
  rmSync(join(directory, 'cache'), { recursive: true });
  const back = { directory: join(directory, 'damaged') };
  await fails(repository.restore(id, back, SIGNAL), /is corrupt\. Recover its missing files/);
});
