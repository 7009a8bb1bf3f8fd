import assert from 'node:assert/strict';
import { copyFileSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { BinlogReader } from '../../../common/binlog/reader.ts';
import { formatGtidSet } from '../../../common/gtid/set.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { makeData } from '../../../common/servers/mysql/initialize.ts';
import { run } from '../../../common/system/run.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { value } from '../../../testing/harness/replication.ts';
import { startMembers, testPrograms } from '../../../testing/harness/servers.ts';
import { suspicionOf } from '../commands/changes.ts';
import { startPrivateMysqld } from '../private-mysqld.ts';
import { cutBinlogs, replay } from '../restore/replay.ts';
import { Archive } from './archive.ts';
import { Stream } from './stream.ts';

/* These tests share one binlog from a real member, with compressed and plain transactions. */

const LIMIT = { timeout: 300_000 };

const { mysqld, mysqlbinlog } = await testPrograms();
const { members, passwords, stop } = await startMembers({ count: 1 });
const member = members[0] ?? assert.fail();
const directory = temporaryDirectory('holdfast-compression-');
after(() => stop());

const root = await member.connectAsRoot();
const workload = (table: string): string => `
  CREATE TABLE ${table} (id INT PRIMARY KEY, text LONGTEXT);
  INSERT INTO ${table} SELECT id, REPEAT('x', 1000) FROM numbers;
  UPDATE ${table} SET text = 'small' WHERE id = 1;
  XA START 'x'; INSERT INTO ${table} VALUES (0, 'xa'); XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x';
  DELETE FROM ${table} WHERE id > 400`;
await root.query(`SET ROLE ALL; SET GLOBAL super_read_only = OFF; CREATE DATABASE shop; USE shop;
  SET innodb_strict_mode = OFF;
  CREATE TABLE numbers (id INT PRIMARY KEY) ROW_FORMAT = FIXED;
  INSERT INTO numbers
    WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 500) TABLE n;
  SET binlog_transaction_compression = OFF; ${workload('plain')};
  SET binlog_transaction_compression = ON; ${workload('packed')};
  CREATE TABLE large (id INT PRIMARY KEY, text LONGTEXT);
  INSERT INTO large VALUES (1, REPEAT('x', 2000000));
  BEGIN; ${"UPDATE large SET text = REPEAT(IF(text LIKE 'x%', 'y', 'x'), 2000000);".repeat(50)}
  COMMIT`);
const executed = await value<string>(root, 'SELECT @@global.gtid_executed');
root.destroy();

const archive = Archive.open(join(directory, 'archive'), mysqld.version);
archive.begin(new Map());
const stream = new Stream({
  mysqlbinlog,
  member,
  without: new Map(),
  prefix: archive.nextPrefix(member.name),
  access: { ...passwords, encryption: undefined, caFile: '' },
});
const binlogs = join(archive.directory, 'binlogs');
const lastBinlog = (): string => join(binlogs, readdirSync(binlogs).toSorted().at(-1) ?? '');
await waitFor(
  'the last transaction',
  async () =>
    new BinlogReader(lastBinlog()).read().some(({ number }) => executed.endsWith(`-${number}`)),
  60_000,
);
await stream.stop();
await stop();
const path = lastBinlog();
const transactions = [...new BinlogReader(path).read()];

function copyOfBinlog(name: string): string {
  copyFileSync(path, join(directory, name));
  return join(directory, name);
}

test('the binlog reader finds the end of every compressed, uncompressed and XA transaction', () => {
  assert.equal(transactions.length, 18);
  assert.deepEqual(
    transactions.slice(1).map(({ from }) => from),
    transactions.slice(0, -1).map(({ to }) => to),
  );
  assert.equal(transactions.at(-1)?.to, statSync(path).size);
});

test('the backup does not archive a transaction that was streamed from the primary that committed it, instead of from a replica', () => {
  archive.poll();
  assert.deepEqual([archive.hasOwn, archive.covered.size], [true, 0]);
});

test('finds large DELETEs and UPDATEs in a binlog, in both compressed and uncompressed transactions', async () => {
  const found = await Promise.all(transactions.map((one) => suspicionOf(path, one)));
  assert.deepEqual(
    found.filter((text) => text?.startsWith('CREATE') === false),
    [
      'DELETE shop.plain, 101 KB of rows',
      'DELETE shop.packed, 101 KB of rows',
      'UPDATE shop.large, 200003 KB of rows',
    ],
  );
  assert.ok(statSync(path).size < 1_000_000);
});

test('reads a 200 MB transaction in less than 100 MB of additional memory', async () => {
  const script = `const { changedRows } = await import(process.argv[1]);
    const before = process.resourceUsage().maxRSS;
    await changedRows(process.argv[2], JSON.parse(process.argv[3]));
    console.log(String(process.resourceUsage().maxRSS - before));`;
  const { stdout: kiB } = await run([
    process.execPath,
    '--input-type=module',
    '-e',
    script,
    import.meta.resolve('./changed-rows.ts'),
    path,
    JSON.stringify(transactions.at(-1)),
  ]);
  assert.ok(Number.parseInt(kiB, 10) < 100_000, `${kiB} KiB`);
});

test('the binlog reader reports corruption if part of a compressed transaction is overwritten with zeros', () => {
  const damaged = join(directory, 'damaged');
  const { from = 0, to = 0 } = transactions.at(-1) ?? {};
  writeFileSync(damaged, readFileSync(path).fill(0, to - 1000, to - 1000 + 512));
  assert.notDeepEqual(readFileSync(damaged), readFileSync(path));
  const reader = new BinlogReader(damaged);
  assert.throws(() => [...reader.read()], /damaged is corrupt at offset \d+/);
  assert.equal(reader.whole, from);
});

test(
  'replays a partly compressed binlog up to a recovery target that is a compressed transaction',
  LIMIT,
  async (t) => {
    const own = memberDirectory(join(directory, 'restored'));
    await makeData(own.data, { mysqld });
    const { signal } = t;
    const server = await startPrivateMysqld({ mysqld, directory: own, signal });
    t.after(server.kill);
    // Replay two binlog files with overlapping transactions, such as a backup has after it switches
    // to streaming from another member.
    const { paths: earlier } = await cutBinlogs(
      [copyOfBinlog('earlier')],
      ({ number }) => number === 12,
    );
    const restored = await replay({
      catalog: archive.catalog,
      server,
      directory: own,
      undone: new Map(),
      signal,
      report: () => undefined,
      binlogs: await cutBinlogs([...earlier, copyOfBinlog('cut')], ({ number }) => number === 15),
    });
    assert.match(formatGtidSet(restored), /^[\w-]+:1-14$/);
    const [counts] = await server.query(`SELECT (SELECT COUNT(*) FROM shop.plain) AS plain,
    (SELECT COUNT(*) FROM shop.packed) AS packed`);
    assert.deepEqual({ ...counts }, { plain: 401, packed: 501 });
    assert.deepEqual(
      readdirSync(own.data).filter((name) => name.startsWith('archived')),
      [],
    );
  },
);
