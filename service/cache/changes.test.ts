import assert from 'node:assert/strict';
import { test, beforeEach } from 'node:test';
import type { Position } from '../../common/mysql-client/index.ts';
import { type Basis, Changes } from './changes.ts';

const at = (n: number, epoch = 1): Position => ({ epoch, serverUuid: `server-${epoch}`, n });
const pageOf = (id: number, position: Position): Basis => ({
  extent: { table: 't', kind: 'row', id },
  position,
});
const change = (id: number, table = 't') => ({ table, id, from: 0, to: 0 });

let changes: Changes;
beforeEach(() => {
  changes = new Changes();
  changes.restart(at(10));
});

test('a cached response is fresh until one of its rows changes', () => {
  changes.learn([change(1)], at(12));
  assert.equal(changes.isUpToDate(pageOf(1, at(11))), false);
  assert.equal(changes.isUpToDate(pageOf(1, at(12))), true, 'it has the change');
  assert.equal(changes.isUpToDate(pageOf(2, at(11))), true, 'another row');
  changes.learn([change(2, 'other')], at(13));
  assert.equal(changes.isUpToDate(pageOf(2, at(11))), true, 'another table');
});

test('a cached response is stale if it predates the in-memory log of row changes, or was cached under a different primary', () => {
  assert.equal(changes.isUpToDate(pageOf(1, at(9))), false);
  changes.restart(at(1, 2));
  assert.equal(changes.isUpToDate(pageOf(1, at(50))), false);
  assert.equal(changes.isUpToDate(pageOf(1, at(1, 2))), true);
  assert.equal(
    changes.isUpToDate(pageOf(1, { ...at(5, 2), serverUuid: 'of a stack before this one' })),
    false,
  );
});

test('a cached response stays fresh through changes to other rows, and becomes stale when its own row changes', () => {
  const page = pageOf(1, at(11));
  for (let n = 12; n < 20; n += 1) {
    changes.learn([change(n)], at(n));
    assert.equal(changes.isUpToDate(page), true);
  }
  changes.learn([change(1), change(2)], at(20));
  assert.equal(changes.isUpToDate(page), false);
});

test('a cached response becomes stale when later row changes are evicted from the in-memory change log', () => {
  for (let n = 11; n <= 100_010; n += 1) changes.learn([change(n)], at(n));
  assert.equal(changes.isUpToDate(pageOf(1, at(11))), false);
  assert.equal(changes.isUpToDate(pageOf(1, at(60_000))), true);
});

test('a regularly revalidated cached response stays fresh when the change log evicts old entries, but not when the log is reset', () => {
  const often = pageOf(1, at(10));
  const once = pageOf(11, at(10));
  assert.equal(changes.isUpToDate(once), true);
  for (let n = 11; n <= 100_000; n += 1) {
    changes.learn([change(n)], at(n));
    if (n % 10_000 === 0) assert.equal(changes.isUpToDate(often), true);
  }
  assert.equal(changes.isUpToDate(once), false);
  changes.restart(at(100_001));
  assert.equal(changes.isUpToDate(often), false);
});
