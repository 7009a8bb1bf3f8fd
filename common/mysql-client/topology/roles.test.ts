import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type KnownMember, rolesOf, standbysOf } from './roles.ts';
import type { Status } from './status.ts';

const primary = (name: string, epoch: number, change: Partial<Status> = {}): KnownMember => {
  const serverUuid = `uuid-${name}`;
  const row = { number: epoch, serverUuid };
  const polled = { answeredAt: 1000, serverUuid, writable: true, epoch: row };
  return { name, last: { ...polled, ...change } };
};
const replica = (
  name: string,
  of: string,
  epoch: number,
  change: Partial<Status> = {},
): KnownMember =>
  primary(name, epoch, {
    writable: false,
    epoch: { number: epoch, serverUuid: `uuid-${of}` },
    channel: { sourceUuid: `uuid-${of}`, works: true, silentMs: 400 },
    ...change,
  });
const silent = (name: string): KnownMember => ({ name });

test('a writable member is the primary if its epoch row has its own server UUID', () => {
  assert.deepEqual(rolesOf([primary('a', 3), replica('b', 'a', 3), replica('c', 'a', 3)], 0), {
    epoch: 3,
    primary: 'a',
    currentUntil: 2000,
    replicas: ['b', 'c'],
    lastResort: ['b', 'c'],
  });
});

test("a writable member with a copy of another primary's epoch row is not the primary", () => {
  const copy = primary('b', 3, { epoch: { number: 3, serverUuid: 'uuid-a' } });
  assert.equal(rolesOf([silent('a'), copy, silent('c')], 0).primary, undefined);
});

test('if two members claim to be the primary, the higher epoch wins regardless of their order', () => {
  const old = primary('a', 3);
  const next = primary('b', 4);
  const follower = replica('c', 'b', 4);
  assert.equal(rolesOf([old, next, follower], 0).primary, 'b');
  assert.equal(rolesOf([next, old, follower], 0).primary, 'b');
});

test('never accepts a primary whose epoch is below the highest epoch seen', () => {
  const later = rolesOf([primary('a', 3), silent('b'), silent('c')], 4);
  assert.deepEqual([later.primary, later.epoch], [undefined, 4]);
});

test('a member no longer counts as the primary once a replica reports a higher epoch', () => {
  const seen = rolesOf([primary('a', 3), silent('b'), replica('c', 'b', 4)], 3);
  assert.deepEqual([seen.primary, seen.epoch], [undefined, 4]);
});

test('the client trusts that the primary is unchanged only while both the primary and a replica have responded within the last second', () => {
  const until = (...members: readonly KnownMember[]): number => rolesOf(members, 0).currentUntil;
  const late = { answeredAt: 1500 };
  assert.equal(until(primary('a', 3, late), replica('b', 'a', 3), silent('c')), 2000);
  assert.equal(until(primary('a', 3), replica('b', 'a', 3, late), silent('c')), 2000);
  assert.equal(until(primary('a', 3), silent('b'), silent('c')), -Infinity, 'the primary alone');
  assert.equal(until(silent('a'), replica('b', 'a', 3), replica('c', 'a', 3)), -Infinity);
});

const UNREADABLE: Readonly<Record<string, Partial<Status>>> = {
  'it follows another': { channel: { sourceUuid: 'uuid-c', works: true, silentMs: 0 } },
  'it has an error': { channel: { sourceUuid: 'uuid-a', works: false, silentMs: 0 } },
  'it has not heard lately': { channel: { sourceUuid: 'uuid-a', works: true, silentMs: 2001 } },
  'it has never heard': { channel: { sourceUuid: 'uuid-a', works: true } },
  'it is writable': { writable: true },
  'it is of another epoch': { epoch: { number: 2, serverUuid: 'uuid-a' } },
};

test('a replica serves reads only while its replication from the primary is healthy', () => {
  const readable = (change: Partial<Status>): readonly string[] =>
    rolesOf([primary('a', 3), replica('b', 'a', 3, change), silent('c')], 0).replicas;
  assert.deepEqual(readable({}), ['b']);
  for (const [why, change] of Object.entries(UNREADABLE))
    assert.deepEqual(readable(change), [], why);
});

test('while there is no primary, reads can go to any member that has recorded the latest promotion', () => {
  const { channel: _none, ...fenced } = replica('b', 'a', 3).last as Status;
  const back = replica('a', 'a', 3, { channel: { sourceUuid: 'uuid-x', works: true } });
  const behind = replica('c', 'a', 2);
  const { lastResort } = rolesOf([back, { name: 'b', last: fenced }, behind], 3);
  assert.deepEqual(lastResort, ['a', 'b']);
});

test("lists standby members by epoch, except those that have missed their site's promotion", () => {
  const standby = (name: string, epoch: number) => replica(name, 'x', epoch, { isStandby: true });
  const names = (primaryEpoch: number, ...members: readonly KnownMember[]): readonly string[] =>
    standbysOf(members, primaryEpoch).map(({ name }) => name);
  assert.deepEqual(names(3, standby('a', 3), standby('b', 4), silent('c')), ['b', 'a']);
  assert.deepEqual(names(4, standby('a', 3), silent('b'), silent('c')), []);
  assert.deepEqual(names(0, standby('a', 3), replica('b', 'c', 4), silent('c')), []);
});
