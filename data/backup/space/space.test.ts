import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { formatGtidSet, parseGtidSet } from '../../../common/gtid/set.ts';
import { upgradeCatalog } from '../../../common/upgrades/backup-catalog.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { Archive } from '../binlogs/archive.ts';
import { type Catalog, type Copy, snapshotsOf } from '../repository/catalog.ts';
import { dispensableCopy } from '../repository/expiry.ts';
import { isWorthCopying } from './limits.ts';

/** A binlog that contains transactions 19, 38 and 39. */
const BINLOG = join(import.meta.dirname, '../testing/three-transactions.binlog');
const UUID = 'bacdfb65-fa37-11f1-ad04-02fc00000001';
const [FIRST, SECOND] = ['000001-mysql-1-binlog.000001', '000002-mysql-1-binlog.000001'];

function receive(archive: Archive): void {
  copyFileSync(BINLOG, `${archive.nextPrefix('mysql-1')}binlog.000001`);
  archive.poll();
}

/** An archive of two binlogs, of which the first is offloaded to the snapshot `abc`. */
function offloaded(): Archive {
  const archive = Archive.open(temporaryDirectory('holdfast-space-'), '9.7.4');
  archive.begin(parseGtidSet(`${UUID}:1-18:20-37`));
  receive(archive);
  receive(archive);
  archive.offload(archive.catalog, 'abc');
  return archive;
}

const local = ({ directory }: Archive) => readdirSync(join(directory, 'binlogs'));

test('offloads only the binlogs that were complete when the upload began', () => {
  const archive = offloaded();
  assert.deepEqual([local(archive), archive.canOffload], [[SECOND], false]);
  const uploaded = archive.catalog;
  receive(archive);
  archive.offload(uploaded, 'def');
  assert.deepEqual([local(archive).length, snapshotsOf(archive.catalog)], [2, ['abc']]);
});

test('an offloaded binlog is no gap, even after a restart without any local binlog', () => {
  const { directory } = offloaded();
  assert.deepEqual(Archive.open(directory, '9.7.4').splitAtLost(), []);
  rmSync(join(directory, 'binlogs', SECOND));
  const again = Archive.open(directory, '9.7.4');
  assert.equal(formatGtidSet(again.covered), `${UUID}:1-39`);
  assert.match(again.nextPrefix('mysql-1'), /000003-mysql-1-$/);
});

test('an offloaded binlog is a gap in a repository that lacks its snapshot', () => {
  const archive = offloaded();
  archive.keepOffloaded(['abcdef']);
  assert.deepEqual(archive.splitAtLost(), []);
  archive.keepOffloaded([]);
  assert.deepEqual(archive.splitAtLost(), [FIRST]);
});

test('verification does not read an offloaded binlog for its discarded transactions', () => {
  const archive = offloaded();
  archive.note({ epoch: 2, undone: `${UUID}:39` });
  assert.deepEqual(archive.pathsBeyond(parseGtidSet(`${UUID}:1-38`)), [
    join(archive.directory, 'binlogs', SECOND),
  ]);
});

const copy = (last: number): Copy => ({
  snapshot: String(last),
  takenAt: last,
  provenAt: last,
  executed: `${UUID}:1-${last}`,
  bytes: 1,
});

const catalogOf = (copies: readonly Copy[], undone = ''): Catalog => {
  const files = [10, 20, 30].map((to) => {
    return { name: String(to), bytes: 100, gtids: `${UUID}:${to - 9}-${to}`, from: to - 9, to };
  });
  const sections = [{ before: '', files, until: 30 }];
  return upgradeCatalog({
    format: 1,
    cluster: 'a',
    mysql: '9.7.4',
    epoch: 1,
    undone,
    sections,
    copies,
  });
};

test('a full backup is dispensable only if a later one can be rolled forward as far', () => {
  assert.equal(dispensableCopy(catalogOf([copy(5), copy(15), copy(25)]))?.snapshot, '5');
  assert.equal(dispensableCopy(catalogOf([copy(5)])), undefined);
  assert.equal(dispensableCopy(catalogOf([copy(5), copy(15)], `${UUID}:15`)), undefined);
});

test('an early full backup needs binlogs of a tenth of the volume since the last one', () => {
  const volume = { sizeBytes: 2000, freeBytes: 0 };
  assert.equal(isWorthCopying(catalogOf([copy(5)]), volume), true);
  assert.equal(isWorthCopying(catalogOf([copy(5), copy(15)]), volume), false);
});
