import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closed, gone, gtids, member, primary } from '../fixtures.ts';
import type { ReachableMember } from '../observation.ts';
import { whyNotWipe } from './wipe.ts';

const SET = '0:1-10,1:1-5';
const victim = closed(0, { executed: '0:1-11', row: [1, 0] });
const promoted = primary(1, { executed: SET, row: [2, 1], promise: 2 });
const copy = member(2, { executed: SET, row: [2, 1], promise: 2 });
const FAILED = { running: false, error: 'Could not execute' };
/** A member whose applier has failed, so it can never count toward the quorum. */
const broken = member(0, { executed: '', received: SET, promise: null, applier: FAILED });
const received = (last: string): ReachableMember =>
  member(2, { executed: '0:1-5', received: `0:6-10,${last}`, promise: -2, applier: FAILED });

const needs = (what: string): string =>
  `1 of the other replicas must have all transactions of mysql-1, but ${what}`;
const BEHIND = needs('mysql-2 is lagging');
const UNCOUNTED = needs('mysql-2 does not count toward the quorum yet');
const HUNG = 'mysql-0 may have acknowledged a commit that is still pending on mysql-1';
const NOT_PROMOTED = 'mysql-1 is not the promoted primary of the current epoch';

const CASES: readonly (readonly [
  title: string,
  victim: ReachableMember,
  other: ReachableMember,
  expected: string | undefined,
  source?: ReachableMember,
])[] = [
  ['the primary and one other have everything', victim, copy, undefined],
  [
    'the other has only received the last transactions',
    victim,
    member(2, { executed: '0:1-10', received: '1:1-5', promise: 2 }),
    undefined,
  ],
  [
    'the only other copy is that of the primary',
    victim,
    member(2, { executed: '0:1-10,1:1-4', promise: 2 }),
    BEHIND,
  ],
  ['none is reachable', victim, gone(2), needs('none is reachable')],
  ['the other does not count', victim, member(2, { executed: SET, promise: -2 }), UNCOUNTED],
  [
    'both replicas have broken appliers, so neither counts toward the quorum',
    broken,
    received('1:1-5'),
    undefined,
  ],
  [
    'both replicas have broken appliers, and the other lacks a transaction',
    broken,
    received('1:1-4'),
    BEHIND,
  ],
  [
    'neither replica counts toward the quorum, and the other is marked for a re-seed',
    broken,
    member(2, { executed: SET, promise: -2, isGivenUp: true }),
    UNCOUNTED,
  ],
  [
    'neither replica counts toward the quorum, and the other has an unsafe setting',
    broken,
    member(2, { executed: SET, promise: -2, unsafe: ['sync_binlog is 0'] }),
    UNCOUNTED,
  ],
  [
    'it has applied a hung commit',
    closed(0, { executed: '0:1-10,1:1-6', row: [2, 1] }),
    copy,
    HUNG,
  ],
  [
    'it has received a hung commit',
    closed(0, { executed: '0:1-10,1:1-4', received: '1:1-6', row: [2, 1] }),
    copy,
    HUNG,
  ],
  [
    'it has a hung commit and errant transactions',
    closed(0, { executed: '0:1-12,1:1-6', row: [2, 1] }),
    copy,
    HUNG,
  ],
  [
    'it has errant transactions, but no hung commit',
    closed(0, { executed: '0:1-12,1:1-5', row: [2, 1] }),
    copy,
    undefined,
  ],
  [
    'its receiver is running, so the check for hung commits is deferred',
    member(0, { executed: '0:1-12,1:1-6', row: [2, 1] }),
    copy,
    undefined,
  ],
  [
    'the primary is not promoted yet',
    victim,
    copy,
    NOT_PROMOTED,
    primary(1, { executed: SET, row: [2, 1], readOnly: true }),
  ],
  [
    'there is a later epoch',
    victim,
    member(2, { executed: SET, row: [3, 2], promise: 3 }),
    NOT_PROMOTED,
  ],
  ['it is empty', closed(0, { executed: '', row: null, promise: null }), gone(2), undefined],
];
for (const [title, wiped, other, expected, source = promoted] of CASES) {
  test(`a member ${expected === undefined ? 'may' : 'may not'} be wiped: ${title}`, () =>
    assert.equal(
      whyNotWipe({
        members: [wiped, source, other],
        victim: 'mysql-0',
        primary: 'mysql-1',
        primarySet: gtids(SET),
      }),
      expected,
    ));
}
