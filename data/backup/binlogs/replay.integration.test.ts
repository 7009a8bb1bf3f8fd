import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { makeData } from '../../../common/servers/mysql/initialize.ts';
import { DEADLOCK_APPLIERS } from '../../../testing/fixtures/xa.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { testPrograms } from '../../../testing/harness/servers.ts';
import { type PlainServer, startPlainServer } from '../../../testing/harness/stock-server.ts';
import { type PrivateMysqld, startPrivateMysqld } from '../private-mysqld.ts';
import { cutBinlogs, replay } from '../restore/replay.ts';
import { Archive } from './archive.ts';

/** Replays a server's current binlog on an empty one. */
async function replayed(t: TestContext, source: PlainServer): Promise<PrivateMysqld> {
  const { signal } = t;
  const { mysqld } = await testPrograms();
  const [{ File: name } = assert.fail()] = await source.sql<{ File: string }>(
    'SHOW BINARY LOG STATUS',
  );
  await source.sql('FLUSH BINARY LOGS');
  const root = temporaryDirectory('holdfast-replay-');
  const directory = memberDirectory(join(root, 'restored'));
  await makeData(directory.data, { mysqld });
  const server = await startPrivateMysqld({ mysqld, directory, signal });
  t.after(server.kill);
  await replay({
    catalog: Archive.open(join(root, 'archive'), mysqld.version).catalog,
    server,
    directory,
    undone: new Map(),
    signal,
    report: () => undefined,
    binlogs: await cutBinlogs([join(source.directory, 'data', name)], () => false),
  });
  return server;
}

test('a replay fails if its applier is deadlocked', { timeout: 120_000 }, async (t) => {
  await using source = await startPlainServer();
  await source.sql(
    ['CREATE DATABASE holdfast', ...DEADLOCK_APPLIERS, "XA COMMIT 'shelf'"].join(';'),
  );
  await assert.rejects(
    replayed(t, source),
    /archived transaction failed: the applier is deadlocked/,
  );
});

test(
  "a replica's binlog is replayed although it lets an insert overtake a delete",
  { timeout: 120_000 },
  async (t) => {
    await using source = await startPlainServer();
    await using replica = await startPlainServer({ options: ['--server-id=2'] });
    // The other rows keep the worker of the delete busy.
    await source.sql(`CREATE DATABASE d; USE d; CREATE TABLE filler (id INT PRIMARY KEY);
    CREATE TABLE t (id INT PRIMARY KEY, name VARCHAR(9), UNIQUE ((LOWER(name))));
    INSERT t VALUES (1, 'a'), (2, 'b'); SET cte_max_recursion_depth = 20000;
    BEGIN;
    INSERT filler WITH RECURSIVE c (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c LIMIT 20000) TABLE c;
    DELETE FROM t WHERE id = 1;
    COMMIT;
    INSERT t VALUES (3, 'A')`);
    const [{ gtids } = assert.fail()] = await source.sql<{ gtids: string }>(
      'SELECT @@gtid_executed AS gtids',
    );
    await replica.sql(`CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = ${source.port},
      SOURCE_USER = 'root', SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 0, GET_SOURCE_PUBLIC_KEY = 1;
    START REPLICA; DO WAIT_FOR_EXECUTED_GTID_SET('${gtids}')`);
    const { query } = await replayed(t, replica);
    const [row] = await query('SELECT GROUP_CONCAT(name ORDER BY id) AS names FROM d.t');
    assert.equal(row?.['names'], 'b,A');
  },
);
