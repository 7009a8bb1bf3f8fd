import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PendingComparisons } from './pending.ts';

const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'];

/** @param tables for each path, its storage IDs and the time of its definition */
const listing = (tables, { epoch = 1, member = 'mysql-0', alters = 0 } = {}) => ({
  member,
  epoch,
  alters: { before: alters, after: alters },
  startedAt: 0,
  tables: Object.entries(tables).map(([path, [storage, definedAt = 1]]) => ({
    path,
    storage: storage.split(' '),
    definedAt,
  })),
});

function after(...listings) {
  const pending = new PendingComparisons(MEMBERS);
  for (const one of listings) pending.update(one, 100);
  return pending;
}

const rebuiltIn = (pending) => pending.rebuilt.map(({ table }) => table.path);

test('only a table whose files were all replaced is pending', () => {
  const before = listing({ rebuilt: ['1'], instant: ['2'], named: ['3'], rotated: ['4 5'] });
  const tables = { rebuilt: ['6'], instant: ['2', 200], renamed: ['3'], rotated: ['5 7'] };
  assert.deepEqual(rebuiltIn(after(before, listing(tables, { alters: 3 }))), ['rebuilt']);
});

test('both tables of an exchanged partition are pending', () => {
  const before = listing({ parted: ['1 2'], staging: ['3'] });
  const exchanged = listing({ parted: ['1 4'], staging: ['2'] });
  assert.deepEqual(rebuiltIn(after(before, exchanged)), ['parted', 'staging']);
});

test('a new table is pending only if a table has been altered meanwhile', () => {
  assert.deepEqual(rebuiltIn(after(listing({}), listing({ t: ['1'] }))), []);
  assert.deepEqual(rebuiltIn(after(listing({}), listing({ t: ['1'] }, { alters: 1 }))), ['t']);
});

test('a table is pending if its ALTER TABLE spanned a listing, and it was then renamed', () => {
  const listings = [{ t: ['1'] }, { u: ['2'] }].map((tables) => listing(tables, { alters: 1 }));
  assert.deepEqual(rebuiltIn(after(...listings)), ['u']);
});

test('a pending table stays pending under a new name, until it is dropped', () => {
  const pending = after(listing({ t: ['1'] }), listing({ t: ['2'] }), listing({ u: ['2'] }));
  assert.deepEqual(rebuiltIn(pending), ['u']);
  pending.update(listing({}), 100);
  assert.deepEqual(pending.unverified, []);
});

test('a new operator compares the tables that were altered since the last comparison', () => {
  const tables = { old: ['1', 99], recent: ['2', 100] };
  assert.deepEqual(rebuiltIn(after(listing(tables, { alters: 1 }))), ['recent']);
});

test('after a failover, DDL that the old primary never listed is pending', () => {
  const promoted = { epoch: 2, member: 'mysql-1', alters: 1 };
  const pending = after(
    listing({ same: ['1'], altered: ['2'] }),
    listing({ same: ['8'], altered: ['9', 2] }, promoted),
  );
  assert.deepEqual([rebuiltIn(pending), pending.unverified], [['altered'], ['mysql-0', 'mysql-2']]);
});

test('agreement lasts through a failover only if the new primary agreed', () => {
  for (const [member, unverified] of [
    ['mysql-1', ['mysql-2']],
    ['mysql-2', ['mysql-0', 'mysql-1']],
  ]) {
    const pending = after(listing({ t: ['1'] }), listing({ t: ['2'] }));
    pending.agree(pending.rebuilt[0], ['mysql-1']);
    pending.update(listing({ t: ['7'] }, { epoch: 2, member }), 100);
    assert.deepEqual(pending.unverified, unverified);
  }
});

test('the result of a scan does not count for a table that was rebuilt again meanwhile', () => {
  const pending = after(listing({ t: ['1'] }), listing({ t: ['2'] }));
  const [scanned] = pending.rebuilt;
  pending.update(listing({ t: ['3'] }), 100);
  pending.agree(scanned, ['mysql-1', 'mysql-2']);
  assert.deepEqual(pending.unverified, ['mysql-1', 'mysql-2']);
});
