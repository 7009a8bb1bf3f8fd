import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { Readable } from 'node:stream';
import { after, test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { waitFor } from '../../../drills/harness/wait.ts';
import { asRoot } from '../../../operator/testing/root.ts';
import { value } from '../../../testing/harness/replication.ts';
import { startMembers, testPrograms } from '../../../testing/harness/servers.ts';
import { settingsFrom } from '../../config/settings.ts';
import { supervisorClient } from './client.ts';
import { memberDirectory, runOnFiles, type MemberDirectory } from './files.ts';
import { renderOptions } from './options.ts';

const given = { local_infile: true, lower_case_table_names: 1, default_time_zone: 'Europe/Berlin' };
const { config } = settingsFrom([{ mysql: { config: given } }]).mysql;
const settings = { config, binlogCompatibility: true, members: 3 };
const servers = await startMembers({ count: 1, settings });
const member = servers.members[0] ?? assert.fail('no member');
await asRoot(member, 'SET ROLE ALL; SET GLOBAL read_only = OFF; CREATE DATABASE Shop');
after(() => servers.stop());

test('options in mysql.config can enable LOAD DATA LOCAL and case-insensitive table names', async () => {
  await using root = await member.connectAsRoot();
  await root.query('CREATE TABLE shop.Item (id INT PRIMARY KEY)');
  await root.query({
    sql: "LOAD DATA LOCAL INFILE 'items' INTO TABLE SHOP.item",
    infileStreamFactory: () => Readable.from([Buffer.from('1\n2\n')]),
  });
  assert.equal(await value(root, 'SELECT COUNT(*) FROM shop.ITEM'), 2);
});

test('with mysql.binlogCompatibility, the binary log has full row images and is not compressed', async () => {
  await using root = await member.connectAsRoot();
  await root.query(`SET ROLE ALL; CREATE TABLE shop.note (text TEXT); FLUSH BINARY LOGS;
    INSERT INTO shop.note VALUES (REPEAT('a', 5000))`);
  const file = await value(root, 'SHOW BINARY LOG STATUS');
  const [events] = await root.query<RowDataPacket[]>('SHOW BINLOG EVENTS IN ?', [file]);
  assert.deepEqual(
    events.slice(2).map((event) => String(event['Event_type'])),
    ['Gtid', 'Query', 'Table_map', 'Write_rows', 'Xid'],
  );
  const rows = 'SELECT CONCAT_WS(" ", @@binlog_row_image, @@binlog_row_metadata)';
  assert.equal(await value(root, rows), 'FULL FULL');
});

test('after a restart, a member loads the pages that it used before', async () => {
  await asRoot(
    member,
    `SET ROLE ALL; CREATE TABLE shop.warm (body LONGBLOB);
    INSERT INTO shop.warm VALUES (REPEAT('x', 2e6))`,
  );
  await member.stop();
  await member.start();
  await member.run('SET GLOBAL offline_mode = OFF');
  await using root = await member.connectAsRoot();
  await root.query('SET ROLE ALL');
  const pages = `SELECT COUNT(*) FROM information_schema.innodb_buffer_page
    JOIN information_schema.innodb_tables USING (space) WHERE name = 'shop/warm'`;
  await waitFor('the pages of the table', async () => (await value<number>(root, pages)) > 100);
});

test('a member with empty time zone tables has its named default zone, and MD5(), without a GTID', async () => {
  const executed = 'SELECT @@gtid_executed';
  await using before = await member.connectAsRoot();
  const gtids = await value(before, executed);
  await member.stop();
  await member.start();
  await using root = await member.connectAsRoot();
  const facts = `SELECT CONCAT_WS(' ', @@time_zone, FROM_UNIXTIME(1704110400),
    FROM_UNIXTIME(1719835200), MD5('a'), (SELECT COUNT(*) FROM mysql.time_zone))`;
  assert.equal(
    await value(root, facts),
    'Europe/Berlin 2024-01-01 13:00:00 2024-07-01 14:00:00 0cc175b9c0f1b6a831c399e269772661 0',
  );
  assert.equal(await value(root, executed), gtids);
});

function newVolume(name: string): MemberDirectory {
  const volume = memberDirectory(`${member.directory.root}-${name}`);
  mkdirSync(volume.root);
  return volume;
}

/**
 * Simulates the start of a MySQL pod, and creates the data directory if needed.
 * @param peer the admin port of another member
 * @returns the `lower_case_table_names` that the pod chose
 */
async function startPod(volume: MemberDirectory, wanted?: number, peer?: number): Promise<string> {
  const client = supervisorClient((await testPrograms()).mysql);
  const commands = `ask() { printf '%s\\n' "$2" | ${client} "--port=$1"; }
    choose_name_case "$OPTIONS" && mkdir -p "$data" && mark_name_case "$data" && echo "$name_case"`;
  const env = {
    OPTIONS: renderOptions(wanted === undefined ? {} : { lower_case_table_names: wanted }),
    MYSQL_PWD: servers.passwords.supervisor,
    peers: String(peer ?? ''),
  };
  return (await runOnFiles(volume, commands, { env })).lines.join();
}

test('a pod refuses to change the lower_case_table_names of its data', async () => {
  const plain = newVolume('plain');
  const lower = newVolume('lower');
  assert.deepEqual([await startPod(plain), await startPod(lower, 1)], ['0', '1']);
  await assert.rejects(startPod(plain, 1), /cannot change.* Set mysql.config.\w+ to 0/);
  for (const wanted of [0, undefined])
    await assert.rejects(startPod(lower, wanted), /cannot change.* Set mysql.config.\w+ to 1/);
  assert.deepEqual([await startPod(plain), await startPod(lower, 1)], ['0', '1']);
});

test('a pod inherits lower_case_table_names from restored data or another member', async () => {
  assert.equal(await startPod(member.directory), '1');
  const empty = newVolume('empty');
  await assert.rejects(startPod(empty, 0, member.adminPort), /cannot change/);
  assert.equal(await startPod(empty, undefined, member.adminPort), '1');
  assert.equal(await startPod(empty), '1');
});
