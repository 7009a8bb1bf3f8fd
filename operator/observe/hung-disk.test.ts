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

/** Feeds the observations to a detector, and returns its last result. */
function lastOf(...polls: readonly PrimaryView[]): number | undefined {
  const disk = new HungDisk();
  return polls.map((one) => disk.lastingMs(one)).at(-1);
}

test("a disk hang is timed from the primary's last poll response or the last transaction that a replica received, whichever is later", () => {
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

test("if the primary's last poll response showed stalled commits, a disk hang is timed from the start of that stall", () => {
  assert.equal(lastOf(view(0), view(4000, { respondedAt: 2000, hungAt: 700 })), 3300);
});

test('a silent primary is not diagnosed with a hung disk unless a recent login shows that it is reachable', () => {
  assert.equal(lastOf(view(0), view(4000, { openedAt: undefined })), 0);
  assert.equal(lastOf(view(0), view(4000, { openedAt: 1000 })), 0);
});

test('a primary is not diagnosed with a hung disk if it responded to a status query after the operator last logged in', () => {
  assert.equal(lastOf(view(0), view(4000, { openedAt: 2000, respondedAt: 2001 })), 0);
});

test('the measured duration of a disk hang returns to zero when another member becomes the primary', () => {
  assert.equal(lastOf(view(0), view(4000, { primary: 'mysql-1' })), 0);
});
