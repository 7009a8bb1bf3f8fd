import assert from 'node:assert/strict';
import {
  appendFileSync,
  copyFileSync,
  readFileSync,
  readdirSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { formatGtidSet, parseGtidSet } from '../../../common/gtid/set.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { rangesOf } from '../repository/catalog.ts';
import { Archive } from './archive.ts';

/** A binlog that contains transactions 19, 38 and 39. */
const BINLOG = join(import.meta.dirname, '../testing/three-transactions.binlog');
const UUID = 'bacdfb65-fa37-11f1-ad04-02fc00000001';

let directory: string;
beforeEach(() => {
  directory = temporaryDirectory('holdfast-archive-');
});

/** Adds a binlog to the archive's directory, as if it had been streamed from the member. */
const receive = (archive: Archive, member: string): void =>
  copyFileSync(BINLOG, `${archive.nextPrefix(member)}binlog.000001`);
const binlogs = (): readonly string[] => readdirSync(join(directory, 'binlogs'));
const covered = (archive: Archive): string => formatGtidSet(archive.covered);

/** Creates an archive with one binlog from mysql-1, followed by one from each of `others`. */
function archiveWithBinlog(...others: readonly string[]): Archive {
  const archive = Archive.open(directory, '9.7.4');
  archive.begin(parseGtidSet(`${UUID}:1-18:20-37`));
  for (const member of ['mysql-1', ...others]) receive(archive, member);
  archive.poll();
  archive.save();
  return archive;
}

test("the archive's GTID set covers the transactions from before archiving began and those received since, even after the archive is reopened", () => {
  assert.equal(covered(archiveWithBinlog()), `${UUID}:1-39`);
  const again = Archive.open(directory, '9.7.4');
  assert.equal(covered(again), `${UUID}:1-39`);
  assert.equal(again.hasHole(parseGtidSet(`${UUID}:1-50`)), false);
  receive(again, 'mysql-2');
  assert.deepEqual(binlogs(), ['000001-mysql-1-binlog.000001', '000002-mysql-2-binlog.000001']);
});

test("the archive's GTID set excludes transactions that a power failure truncated from the last binlog", () => {
  archiveWithBinlog();
  truncateSync(join(directory, 'binlogs', '000001-mysql-1-binlog.000001'), 1500);
  assert.equal(covered(Archive.open(directory, '9.7.4')), `${UUID}:1-38`);
});

test('if a power failure has truncated a binlog, the archive discards all later binlogs', () => {
  archiveWithBinlog('mysql-2');
  truncateSync(join(directory, 'binlogs', '000001-mysql-1-binlog.000001'), 1500);
  const again = Archive.open(directory, '9.7.4');
  assert.deepEqual(binlogs(), ['000001-mysql-1-binlog.000001']);
  assert.equal(covered(again), `${UUID}:1-38`);
});

test("if a binlog has lost its last transactions, the archive's restorable period ends at the last transaction left in that binlog", () => {
  const archive = archiveWithBinlog('mysql-2');
  archive.wasComplete(Date.parse('2100-01-01'));
  archive.save();
  truncateSync(join(directory, 'binlogs', '000001-mysql-1-binlog.000001'), 1161);
  const again = Archive.open(directory, '9.7.4');
  assert.equal(covered(again), `${UUID}:1-38`);
  const [section] = again.catalog.sections;
  assert.equal(section?.until, section?.files[0]?.to);
});

/**
 * Makes transaction 39 look as if it was streamed directly from the primary that wrote it, by
 * giving the transaction the server ID of the member that sent the binlog.
 */
function promoteSender(): void {
  const bytes = readFileSync(BINLOG);
  bytes.writeUInt32LE(bytes.readUInt32LE(4 + 5), 1161 + 5);
  writeFileSync(join(directory, 'binlogs', '000001-mysql-1-binlog.000001'), bytes);
}

for (const isRestarted of [false, true]) {
  test(`the archive drops a transaction streamed from the primary that wrote it, and accepts the same transaction from a replica (archive reopened: ${isRestarted})`, () => {
    const first = Archive.open(directory, '9.7.4');
    first.begin(parseGtidSet(`${UUID}:1-18:20-37`));
    receive(first, 'mysql-1');
    promoteSender();
    copyFileSync(BINLOG, join(directory, 'binlogs', '000001-mysql-1-binlog.000002'));
    first.poll();
    first.save();
    const archive = isRestarted ? Archive.open(directory, '9.7.4') : first;
    assert.equal(archive.cutAtOwn()?.number, 39);
    archive.poll();
    assert.equal(covered(archive), `${UUID}:1-38`);
    assert.deepEqual(
      binlogs().map((name) => readFileSync(join(directory, 'binlogs', name)).length),
      [1161],
    );
    receive(archive, 'mysql-2');
    archive.poll();
    assert.equal(covered(archive), `${UUID}:1-39`);
  });
}

test('the archive keeps a transaction that an earlier holdfast release archived from the primary instead of a replica', () => {
  archiveWithBinlog();
  promoteSender();
  assert.equal(covered(Archive.open(directory, '9.7.4')), `${UUID}:1-39`);
});

test('saves the catalog as soon as archiving restarts after a gap in the binlogs', () => {
  const archive = archiveWithBinlog();
  archive.begin(parseGtidSet(`${UUID}:1-50`));
  assert.equal(Archive.open(directory, '9.7.4').catalog.sections.length, 2);
});

test('a period without writes stays restorable even if the binlogs have a gap right after that period', () => {
  const archive = Archive.open(directory, '9.7.4');
  archive.begin(parseGtidSet(`${UUID}:1-5`));
  archive.wasComplete(9);
  archive.begin(parseGtidSet(`${UUID}:1-6`));
  archive.setCopies([
    { snapshot: 'a', takenAt: 1, provenAt: 2, bytes: 3, executed: `${UUID}:1-5` },
  ]);
  assert.deepEqual(rangesOf(archive.catalog), [{ from: 1, to: 9 }]);
});

test('a binlog expires if the backups contain all of its transactions except those that a failover discarded', () => {
  const archive = archiveWithBinlog('mysql-2');
  archive.note({ epoch: 2, undone: `${UUID}:39` });
  const copy = { snapshot: 'a', takenAt: 1, provenAt: 2, bytes: 3, executed: `${UUID}:1-38` };
  archive.setCopies([copy]);
  assert.deepEqual(binlogs(), ['000002-mysql-2-binlog.000001']);
  assert.equal(archive.catalog.sections[0]?.before, copy.executed, 'the copy leads to it');
});

test('records a gap in the catalog where an archived binlog was deleted externally', () => {
  const archive = archiveWithBinlog('mysql-2', 'mysql-0');
  assert.deepEqual(archive.splitAtLost(), []);
  const gone = '000002-mysql-2-binlog.000001';
  rmSync(join(directory, 'binlogs', gone));
  assert.deepEqual(archive.splitAtLost(), [gone]);
  assert.deepEqual(archive.splitAtLost(), []);
  archive.poll();
  const { sections } = archive.catalog;
  assert.deepEqual(
    sections.map(({ before, files }) => [before, ...files.map(({ name }) => name)]),
    [
      [`${UUID}:1-18:20-37`, '000001-mysql-1-binlog.000001'],
      [`${UUID}:1-39`, '000003-mysql-0-binlog.000001'],
    ],
  );
  assert.equal(sections[0]?.until, sections[0]?.files[0]?.to);
  assert.equal(covered(archive), `${UUID}:1-39`);
});

test('hasHole is true if transactions are missing between archived transactions, and false if only newer ones are missing', () => {
  const archive = Archive.open(directory, '9.7.4');
  archive.begin(parseGtidSet(`${UUID}:1-18`));
  receive(archive, 'mysql-1');
  archive.poll();
  assert.equal(covered(archive), `${UUID}:1-19:38-39`);
  assert.equal(archive.hasHole(parseGtidSet(`${UUID}:1-19:38-50`)), false);
  assert.equal(archive.hasHole(parseGtidSet(`${UUID}:1-50`)), true);
});

test('an archived binlog is deleted once all its transactions are in every daily backup, unless the binlog is still being written', () => {
  const archive = archiveWithBinlog('mysql-2');
  const copy = { snapshot: 'a', takenAt: 1, provenAt: 2, bytes: 3 };
  archive.setCopies([{ ...copy, executed: `${UUID}:1-38` }]);
  assert.equal(binlogs().length, 2);
  archive.setCopies([{ ...copy, executed: `${UUID}:1-39` }]);
  assert.deepEqual(binlogs(), ['000002-mysql-2-binlog.000001']);
  assert.equal(archive.catalog.sections[0]?.before, `${UUID}:1-39`);
  assert.equal(covered(archive), `${UUID}:1-39`);
});

test('keeps binlogs in order when their stream or file numbers get a seventh digit', () => {
  const archive = archiveWithBinlog();
  const names = [
    '999999-mysql-1-binlog.999999',
    '999999-mysql-1-binlog.1000000',
    '1000000-mysql-2-binlog.000001',
  ];
  for (const name of names) copyFileSync(BINLOG, join(directory, 'binlogs', name));
  archive.poll();
  const listed = archive.catalog.sections[0]?.files.map(({ name }) => name);
  assert.deepEqual(listed, ['000001-mysql-1-binlog.000001', ...names]);
});

test('the recorded settings of a binlog expire with that binlog', () => {
  const archive = archiveWithBinlog();
  for (const precision of ['4', '5', '6']) {
    archive.noteSettings({ div_precision_increment: precision });
    receive(archive, 'mysql-2');
  }
  archive.poll();
  const streamsWith = (executed: string): unknown => {
    archive.setCopies([{ snapshot: 'a', takenAt: 1, provenAt: 2, bytes: 3, executed }]);
    return archive.catalog.settingsChanges?.map(({ stream }) => stream);
  };
  assert.deepEqual(streamsWith(`${UUID}:1-38`), [2, 3, 4]);
  assert.deepEqual(streamsWith(`${UUID}:1-39`), [4]);
});

/** Adds 6.7 MB with transactions 40 to 10039 to the first binlog. */
function receiveBacklog(): string {
  const third = readFileSync(BINLOG).subarray(1161);
  const transactions = Array.from({ length: 10_000 }, (_, index) => {
    const transaction = Buffer.from(third);
    transaction.writeBigUInt64LE(BigInt(40 + index), 36);
    return transaction;
  });
  const path = join(directory, 'binlogs', '000001-mysql-1-binlog.000001');
  appendFileSync(path, Buffer.concat(transactions));
  return path;
}

test('the archive parses a large amount of unread binlog data in chunks', async () => {
  const archive = archiveWithBinlog();
  receiveBacklog();
  archive.poll();
  assert.equal(covered(archive), `${UUID}:1-3019`);
  await archive.catchUp();
  assert.equal(covered(archive), `${UUID}:1-10039`);
  assert.equal(archive.catalog.sections[0]?.files[0]?.bytes, 6_711_832);
});

test('after a restart, the archive parses unread binlog data in chunks, and truncates the binlog where corrupt data begins', async () => {
  const archive = archiveWithBinlog();
  appendFileSync(receiveBacklog(), Buffer.alloc(500));
  receive(archive, 'mysql-2');
  const again = Archive.open(directory, '9.7.4');
  assert.equal(again.isRecovering, true);
  await again.catchUp();
  assert.deepEqual([again.isRecovering, covered(again)], [false, `${UUID}:1-10039`]);
  assert.deepEqual(binlogs(), ['000001-mysql-1-binlog.000001']);
  assert.equal(again.catalog.sections[0]?.files[0]?.bytes, 6_711_832);
  await again.deleteExpired();
  assert.deepEqual(readdirSync(directory).toSorted(), ['archive.json', 'binlogs']);
});
