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

test("counts how long the disk has hung from the primary's last response or last replicated transaction", () => {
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

test("counts a hung disk from when commits first stalled, if that was before the primary's last response", () => {
  assert.equal(lastOf(view(0), view(4000, { respondedAt: 2000, hungAt: 700 })), 3300);
});

test('reports no hung disk if the primary has accepted no recent login', () => {
  assert.equal(lastOf(view(0), view(4000, { openedAt: undefined })), 0);
  assert.equal(lastOf(view(0), view(4000, { openedAt: 1000 })), 0);
});

test("reports no hung disk if the primary has responded to a status poll since the operator's last login", () => {
  assert.equal(lastOf(view(0), view(4000, { openedAt: 2000, respondedAt: 2001 })), 0);
});

test('resets the duration of a hung disk when the primary changes', () => {
  assert.equal(lastOf(view(0), view(4000, { primary: 'mysql-1' })), 0);
});
