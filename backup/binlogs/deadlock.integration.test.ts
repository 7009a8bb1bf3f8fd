import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../harness/directory.ts';
import { testPrograms } from '../../harness/servers.ts';
import { startPlainServer } from '../../harness/stock-server.ts';
import { DEADLOCK_APPLIERS } from '../../harness/testing/xa.ts';
import { memberDirectory } from '../../servers/mysql/files.ts';
import { makeData } from '../../servers/mysql/initialize.ts';
import { startPrivateMysqld } from '../private-mysqld.ts';
import { cutBinlogs, replay } from '../restore/replay.ts';
import { Archive } from './archive.ts';

test('a replay fails if its applier is deadlocked', { timeout: 120_000 }, async (t) => {
  const { signal } = t;
  const { mysqld } = await testPrograms();
  await using source = await startPlainServer();
  await source.sql(
    ['CREATE DATABASE holdfast', ...DEADLOCK_APPLIERS, "XA COMMIT 'shelf'"].join(';'),
  );
  const [{ File: name } = assert.fail()] = await source.sql<{ File: string }>(
    'SHOW BINARY LOG STATUS',
  );
  await source.sql('FLUSH BINARY LOGS');
  const root = temporaryDirectory('holdfast-deadlock-');
  const directory = memberDirectory(join(root, 'restored'));
  await makeData(directory.data, { mysqld });
  const server = await startPrivateMysqld({ mysqld, directory, signal });
  t.after(server.kill);
  const replaying = replay({
    catalog: Archive.open(join(root, 'archive'), mysqld.version).catalog,
    server,
    directory,
    undone: new Map(),
    signal,
    report: () => undefined,
    binlogs: await cutBinlogs([join(source.directory, 'data', name)], () => false),
  });
  await assert.rejects(replaying, /archived transaction failed: the applier is deadlocked/);
});
