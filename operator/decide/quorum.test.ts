import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closed, gone, member, primary } from './fixtures.ts';
import type { MemberObservation } from './observation.ts';
import { mayFence, whyNotReceive } from './quorum.ts';

/** Returns the members to fence, such as `1+2` for mysql-1 and mysql-2, or the refusal's reason. */
function verdictOn(members: readonly MemberObservation[], openPrimary?: string): string {
  const verdict = mayFence(members, openPrimary);
  if (verdict.kind === 'too-few') return verdict.reason;
  return verdict.fence.map((name) => name.slice(-1)).join('+') + (verdict.drain ? '; drain' : '');
}

/** A member that lost its data, including its record of the current epoch. */
const empty = (index: number) => closed(index, { executed: '', row: null, promise: null });
const newcomer = (index: number) => closed(index, { executed: '0:1-4', promise: null });
const purged = member(1, { executed: '0:1-10', purged: '0:1-9' });
const errant = member(2, { executed: '0:1-10', row: [1, 0] });
const withRow = (gone: string) => member(1, { executed: '0:1-9,1:1-3', row: [2, 1], purged: gone });

const FENCES: readonly (readonly [
  title: string,
  members: readonly MemberObservation[],
  expected: RegExp,
  openPrimary?: string,
])[] = [
  ['two of three members that count are enough', [gone(0), member(1), member(2)], /^1\+2$/],
  [
    'the only replica of a primary that may still work is never fenced',
    [primary(0, { contact: { kind: 'silent', forMs: 3000 } }), member(1), gone(2)],
    /^2 of 3 members must be fenced for a failover, but only 1 can be \(mysql-1\): mysql-0 is unreachable; mysql-2 /,
  ],
  [
    'a primary that works is drained and fenced as well if the others do not suffice',
    [primary(0), member(1), gone(2)],
    /^1; drain$/,
    'mysql-0',
  ],
  [
    'a member that was wiped does not count',
    [gone(0), member(1), empty(2)],
    /mysql-2 does not count toward the quorum: it is new or re-seeded/,
  ],
  [
    'a promise that came with copied data does not count',
    [gone(0), member(1), member(2, { promise: -1 })],
    /mysql-2 does not count/,
  ],
  [
    'a member with unsafe settings does not count',
    [gone(0), member(1), member(2, { unsafe: ['relay_log_recovery must be OFF'] })],
    /mysql-2 has unsafe settings: relay_log_recovery must be OFF/,
  ],
  [
    'of five members three must be fenced',
    [gone(0), gone(1), member(2), member(3), member(4)],
    /^2\+3\+4$/,
  ],
  [
    'of five members two are too few',
    [gone(0), gone(1), gone(2), member(3), member(4)],
    /^3 of 5 members must be fenced/,
  ],
  [
    'of four members three must be fenced',
    [gone(0), gone(1), member(2), member(3)],
    /^3 of 4 members must be fenced/,
  ],
  [
    "two members that were added count only once they have all of the primary's data",
    [gone(0), gone(1), member(2), newcomer(3), newcomer(4)],
    /but only 1 can be/,
  ],
  [
    'a primary is drained if an errant member lacks what the one with the epoch row purged',
    [primary(0, { row: [2, 0] }), withRow('0:1-9,1:1'), errant],
    /^1\+2; drain$/,
    'mysql-0',
  ],
  [
    'a primary is not drained if the errant member can replicate from the winner',
    [primary(0, { row: [2, 0] }), withRow('0:1-9'), errant],
    /^1\+2$/,
    'mysql-0',
  ],
  [
    'a primary is drained if the others could not follow the best of them',
    [primary(0), purged, member(2, { executed: '0:1-8' })],
    /^1\+2; drain$/,
    'mysql-0',
  ],
  [
    'a primary is not drained if the others have already received the purged transactions',
    [primary(0), purged, member(2, { executed: '0:1-8', received: '0:9' })],
    /^1\+2$/,
    'mysql-0',
  ],
];
for (const [title, members, expected, openPrimary] of FENCES) {
  test(`choosing the members to fence: ${title}`, () =>
    assert.match(verdictOn(members, openPrimary), expected));
}

const holder = primary(0);
const CONFIRMATIONS: readonly (readonly [
  title: string,
  others: readonly MemberObservation[],
  expected: string | undefined,
])[] = [
  [
    'nothing while another member is unreachable',
    [gone(1)],
    'mysql-2 has lost its data, so 2 other members must confirm that there is no later epoch, ' +
      'but the operator cannot reach mysql-1: start mysql-1, even if its data directory is empty',
  ],
  [
    'nothing while another has the row of a later epoch',
    [member(1, { row: [2, 1], promise: 2 })],
    'mysql-1 has recorded a later epoch than 1',
  ],
  [
    'nothing while another has promised a later epoch',
    [member(1, { promise: 2 })],
    'mysql-1 has recorded a later epoch than 1',
  ],
  ['from the primary even if the other replica is also empty', [empty(1)], undefined],
  [
    'transactions once three others of five confirm that there is no later epoch',
    [member(1), member(3), gone(4)],
    undefined,
  ],
  [
    'nothing while only two others of five confirm that there is no later epoch',
    [member(1), gone(3), gone(4)],
    'mysql-2 has lost its data, so 3 other members must confirm that there is no later epoch, ' +
      'but the operator cannot reach mysql-3 and mysql-4: start mysql-3 or mysql-4, even if ' +
      'its data directory is empty',
  ],
];
for (const [title, others, expected] of CONFIRMATIONS) {
  test(`a wiped member may replicate ${title}`, () =>
    assert.equal(
      whyNotReceive([holder, ...others, empty(2)], { member: 'mysql-2', primary: holder }),
      expected,
    ));
}
