import assert from 'node:assert/strict';
import { hash, randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { gtidOf } from '../../../common/binlog/gtid-event.ts';
import { BinlogReader } from '../../../common/binlog/reader.ts';
import { parseGtidSet } from '../../../common/gtid/set.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { largeGtidSet } from '../../../testing/fixtures/gtids.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { startMembers, testPrograms } from '../../../testing/harness/servers.ts';
import { Stream } from './stream.ts';

/*
 * Tests binlog streaming from a real member, with a GTID set that is too long to pass to
 * mysqlbinlog on the command line.
 */

const LIMIT = { timeout: 120_000 };
const WAIT_MS = 60_000;
const UUID = randomUUID();
const TAGGED = `${UUID}:g1a2b3c4d_0_17`;
const LARGE = `${largeGtidSet(UUID)},${UUID}:1-2`;

const { mysqlbinlog } = await testPrograms();
const { members, passwords, stop } = await startMembers({ count: 1 });
const member = members[0] ?? assert.fail();
const directory = temporaryDirectory('holdfast-stream-');
const root = await member.connectAsRoot();
after(async () => {
  root.destroy();
  await stop();
});

const as = (gtid: string, sql: string): string =>
  `SET gtid_next = '${gtid}'; ${sql}; SET gtid_next = AUTOMATIC`;
// The 17 MB row event spans two protocol packets.
await root.query(`SET ROLE ALL; SET GLOBAL super_read_only = OFF;
  ${as(`${UUID}:1`, 'CREATE DATABASE shop')}; USE shop;
  SET binlog_transaction_compression = ON;
  ${as(`${UUID}:2`, 'CREATE TABLE item (id INT PRIMARY KEY, text LONGTEXT)')};
  ${as(`${TAGGED}:2`, "INSERT INTO item VALUES (1, 'archived')")};
  ${as(`${TAGGED}:3`, "INSERT INTO item VALUES (2, 'compressed')")};
  FLUSH BINARY LOGS; SET binlog_transaction_compression = OFF;
  ${as(`${UUID}:3`, "INSERT INTO item VALUES (3, REPEAT('x', 17000000))")}`);

function start(without: string, target = mkdtempSync(join(directory, 'files-'))): Stream {
  const access = { ...passwords, encryption: undefined, caFile: '' };
  const prefix = `${target}/`;
  return new Stream({ mysqlbinlog, member, access, without: parseGtidSet(without), prefix });
}

const gtidsIn = (target: string): readonly string[] =>
  readdirSync(target)
    .toSorted()
    .flatMap((name) => Array.from(new BinlogReader(join(target, name)).read(), gtidOf));

/** Streams the binlogs, and returns the name and digest of each file. */
async function download(without: string): Promise<readonly string[]> {
  const target = mkdtempSync(join(directory, 'files-'));
  const stream = start(without, target);
  const isOver = async (): Promise<boolean> =>
    stream.ending !== undefined || gtidsIn(target).includes(`${UUID}:3`);
  await waitFor('the last transaction', isOver, WAIT_MS);
  assert.equal(stream.ending, undefined);
  await stream.stop();
  assert.deepEqual(gtidsIn(target), [`${TAGGED}:3`, `${UUID}:3`]);
  return readdirSync(target)
    .toSorted()
    .map((name) => `${name} ${hash('sha256', readFileSync(join(target, name)))}`);
}

async function endingOf(stream: Stream): Promise<string> {
  await waitFor('the stream to end', async () => stream.ending !== undefined, WAIT_MS);
  return stream.ending ?? '';
}

test(
  'the built-in binlog client, used for huge GTID sets, writes the same files as mysqlbinlog',
  LIMIT,
  async () => {
    assert.deepEqual(await download(LARGE), await download(`${UUID}:1-2,${TAGGED}:1-2`));
  },
);

test(
  'a binlog stream stops without an error if it is stopped while still connecting',
  LIMIT,
  async () => {
    const stream = start(LARGE);
    await stream.stop();
    assert.equal(stream.ending, '');
  },
);

test(
  'a binlog stream fails when the member has purged a transaction that is not archived yet',
  LIMIT,
  async () => {
    await root.query(`SET GLOBAL gtid_purged = '+${TAGGED}:4'`);
    assert.match(await endingOf(start(LARGE)), /purged required binary logs/);
  },
);

test('a binlog stream ends with an error when the member that sends it stops', LIMIT, async () => {
  const target = mkdtempSync(join(directory, 'files-'));
  const stream = start(`${LARGE},${TAGGED}:4`, target);
  await waitFor('the last transaction', async () => gtidsIn(target).length === 2, WAIT_MS);
  await stop();
  assert.notEqual(await endingOf(stream), '');
  assert.match(await endingOf(start(LARGE)), /ECONNREFUSED/);
});
