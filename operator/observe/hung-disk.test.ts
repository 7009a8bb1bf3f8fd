import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGtidSet } from '../../common/gtid/set.ts';
import { HungDisk, type PrimaryView } from './hung-disk.ts';

const UUID = '3e11fa47-71ca-11e1-9e33-c80aa9429562';
const TEN = parseGtidSet(`${UUID}:1-10`);
const ELEVEN = parseGtidSet(`${UUID}:1-11`);
const view = (now: number, more: Partial<PrimaryView> = {}): PrimaryView => ({
  primary: 'mysql-0',
  respondedAt: 0,
  hungAt: more.respondedAt ?? 0,
  openedAt: now - 500,
  received: [TEN, TEN],
  now,
  ...more,
});

/** The result of the last of several looks. */
function lastOf(...looks: readonly PrimaryView[]): number | undefined {
  const disk = new HungDisk();
  return looks.map((one) => disk.lastingMs(one)).at(-1);
}

test('a disk hangs since the primary last answered, or last sent its replicas anything', () => {
  assert.equal(lastOf(view(0, { openedAt: undefined }), view(4000)), 4000);
  assert.equal(lastOf(view(0, { openedAt: undefined }), view(4000, { respondedAt: 1000 })), 3000);
  assert.equal(
    lastOf(
      view(0),
      view(2500, { received: [TEN, ELEVEN] }),
      view(4000, {
        received: [TEN, ELEVEN],
      }),
    ),
    1500,
  );
});

test('commits that hung in the last answer count from then on', () => {
  assert.equal(lastOf(view(0), view(4000, { respondedAt: 2000, hungAt: 700 })), 3300);
});

test('a primary that accepts no login may only be out of reach', () => {
  assert.equal(lastOf(view(0), view(4000, { openedAt: undefined })), 0);
  assert.equal(lastOf(view(0), view(4000, { openedAt: 1000 })), 0);
});

test('a login that was followed by an answer says nothing', () => {
  assert.equal(lastOf(view(0), view(4000, { openedAt: 2000, respondedAt: 2001 })), 0);
});

test('another primary begins at zero', () => {
  assert.equal(lastOf(view(0), view(4000, { primary: 'mysql-1' })), 0);
});
