import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_MARK } from '../../../common/mysql/unlogged-mark.ts';
import { fenced } from '../fixtures.ts';
import type { ReachableMember } from '../observation.ts';
import { chooseWinner, type ElectionOptions } from './election.ts';

const DIFFERS = { mark: { ...NO_MARK, state: 'differs' } } as const;
const BROKEN = { running: false, error: 'Duplicate entry' };
/**
 * Builds mysql-0 as a former primary with an errant transaction (one that the new primary, mysql-1,
 * never had). mysql-0 has already replicated the row that records mysql-1's promotion.
 */
const errant = (rest: Parameters<typeof fenced>[1] = {}): ReachableMember =>
  fenced(0, { executed: '0:1-11,1:1-4', row: [2, 1], ...rest });
/** An errant old primary whose applier failed on transactions from the new primary. */
const errantAndBroken = (received: string): ReachableMember =>
  errant({ executed: '0:1-11,1:1-2', received, applier: BROKEN });
/**
 * A fenced member that has applied the promotion of mysql-1, and that primary's transactions 1 to
 * `last`.
 */
const follower = (index: number, last: number): ReachableMember =>
  fenced(index, { executed: `0:1-10,1:1-${last}`, row: [2, 1] });
const BACKLOG = 'mysql-1 still has to apply 1 transactions';

const CASES: readonly (readonly [
  title: string,
  members: readonly ReachableMember[],
  expected: string | RegExp,
  options?: ElectionOptions,
])[] = [
  [
    'a member with a pending comparison loses a tie, even to a cold one',
    [follower(0, 4), follower(2, 4)],
    'mysql-2',
    { unverified: ['mysql-0'], cold: ['mysql-2'] },
  ],
  [
    'a member that differs loses a tie, even if it is preferred',
    [fenced(1, DIFFERS), fenced(2)],
    'mysql-2',
    { prefer: 'mysql-1' },
  ],
  [
    'a member that differs waits for one that has received the same transactions',
    [fenced(1, { received: '0:1-11' }), fenced(2, { ...DIFFERS, executed: '0:1-11' })],
    new RegExp(BACKLOG),
  ],
  [
    'a member that differs wins if no other has every transaction',
    [fenced(1, { received: '0:1-11' }), fenced(2, { ...DIFFERS, executed: '0:1-12' })],
    'mysql-2',
  ],
  ['a cold member loses a tie', [follower(0, 4), follower(2, 4)], 'mysql-2', { cold: ['mysql-0'] }],
  [
    'a cold member with more transactions wins',
    [follower(0, 5), follower(2, 4)],
    'mysql-0',
    { cold: ['mysql-0'] },
  ],
  [
    'a member that has applied all transactions wins at once, though others still apply',
    [fenced(1, { received: '0:1-12' }), fenced(2, { executed: '0:1-12', received: '0:1-12' })],
    'mysql-2',
  ],
  [
    'while no member has applied all that was received, the election waits',
    [fenced(1, { received: '0:1-12' }), fenced(2, { executed: '0:1-11', received: '0:1-12' })],
    'wait: mysql-1 still has to apply 2 transactions, mysql-2 still has to apply 1 transactions',
  ],
  [
    'transactions that only a relay log has are waited for',
    [fenced(1, { received: '0:5-11' }), fenced(2)],
    `wait: ${BACKLOG}`,
  ],
  [
    'the highest epoch row wins over an old primary with transactions of its own',
    [fenced(0, { executed: '0:1-11', row: [1, 0] }), follower(2, 3)],
    'mysql-2',
  ],
  [
    'the highest epoch row wins over more transactions',
    [fenced(0, { executed: '0:1-99', row: [1, 0] }), follower(2, 1)],
    'mysql-2',
  ],
  [
    'an epoch row that is still in a relay log is applied before epochs are compared',
    [fenced(0, { executed: '0:1-11', row: [1, 0] }), fenced(2, { received: '1:1-3' })],
    /^wait/,
  ],
  [
    'if two primaries wrote the same epoch, and each has what the other lacks, none wins',
    [
      fenced(1, { executed: '0:1-10,1:5', row: [2, 1] }),
      fenced(2, { executed: '0:1-10,2:7', row: [2, 2] }),
    ],
    /^refused: .*only mysql-1 has \S{35}1:5, only mysql-2 has \S{35}2:7/,
  ],
  [
    'transactions that only a broken applier has received are not given up',
    [fenced(1, { received: '0:11', applier: BROKEN }), fenced(2)],
    'refused: mysql-1 has received transactions that it cannot apply (Duplicate entry)',
  ],
  [
    'a broken applier does not matter when another member has applied the same',
    [fenced(1, { received: '0:11', applier: BROKEN }), fenced(2, { executed: '0:1-11' })],
    'mysql-2',
  ],
  [
    'a member that has applied nothing for long is not waited for',
    [fenced(1, { received: '0:11' }), fenced(2)],
    /^refused/,
    { stuck: ['mysql-1'] },
  ],
  [
    'in a tie, a member whose binary logs can serve all others wins',
    [fenced(1, { purged: '0:1-9' }), fenced(2), fenced(3, { executed: '0:1-5' })],
    'mysql-2',
  ],
  [
    'in a tie, a partly promoted member wins',
    [fenced(1), fenced(2, { superReadOnly: false })],
    'mysql-2',
  ],
  [
    'in a tie, the preferred member wins over a partly promoted one',
    [fenced(1), fenced(2, { superReadOnly: false })],
    'mysql-1',
    { prefer: 'mysql-1' },
  ],
  ['a member that does not count never wins', [fenced(1, { promise: -2 }), fenced(2)], 'mysql-2'],
  [
    'a member with unsafe settings never wins',
    [fenced(1, { unsafe: ['sync_binlog must be 1'] }), fenced(2)],
    'mysql-2',
  ],
  [
    'an errant transaction is no reason to refuse the other members with the epoch row',
    [errantAndBroken('1:3-4'), follower(2, 4), follower(1, 4)],
    'mysql-2',
  ],
  [
    'an errant member does not keep the writer of the epoch row from winning',
    [errantAndBroken('1:3-4'), follower(1, 4)],
    'mysql-1',
  ],
  [
    'the latest transactions of the primary matter more than an errant one',
    [errant(), follower(2, 3)],
    'mysql-0',
  ],
  [
    'a member that is marked as errant does not win, though it has every transaction',
    [errant({ isMarkedErrant: true }), follower(2, 4)],
    'mysql-2',
    { prefer: 'mysql-0' },
  ],
  [
    'if only a marked member has the latest transactions, none wins',
    [errant({ isMarkedErrant: true }), follower(2, 3)],
    /^refused: the latest writes are only on mysql-0/,
  ],
  [
    'if only a marked member has the latest epoch row, none wins',
    [errant({ isMarkedErrant: true }), fenced(2)],
    /^refused: the latest writes are only on mysql-0/,
  ],
  [
    'a marked member wins if it wrote the highest epoch row itself',
    [fenced(1, { executed: '0:1-10,1:1', row: [2, 1], isMarkedErrant: true }), fenced(2)],
    'mysql-1',
  ],
  [
    'the returning last primary wins over an errant member with the latest epoch row',
    [errant({ isMarkedErrant: true }), fenced(2), follower(1, 4)],
    'mysql-1',
  ],
  [
    'a member without errant transactions wins over two that have some',
    [errant(), fenced(3, { executed: '0:1-10,1:1-4,3:1', row: [2, 1] }), follower(2, 4)],
    'mysql-2',
  ],
  [
    'transactions of the primary that only a broken applier has are not given up',
    [errantAndBroken('1:3-5'), follower(2, 4)],
    /^refused/,
  ],
  [
    'in a forced failover, the chosen member applies its relay log first',
    [fenced(1, { received: '0:11' })],
    `wait: ${BACKLOG}`,
    { accept: 'mysql-1' },
  ],
  [
    'a forced failover is refused if its plan relied on a relay log that cannot be applied',
    [fenced(1, { received: '0:11', applier: BROKEN })],
    /^refused: more would be lost than was accepted: mysql-1 .*Duplicate entry/,
    { accept: 'mysql-1' },
  ],
  [
    'in a forced failover, the chosen member wins even if others have more transactions',
    [fenced(1), fenced(2, { executed: '0:1-99' })],
    'mysql-1',
    { accept: 'mysql-1' },
  ],
];
for (const [title, members, expected, options] of CASES) {
  test(title, () => {
    const election = chooseWinner(members, options);
    const { kind, reason } = election;
    const result = kind === 'elected' ? election.member : `${kind}: ${reason}`;
    if (typeof expected === 'string') assert.equal(result, expected);
    else assert.match(result, expected);
  });
}

test('a refused election tells the administrator what to do, and a waiting election lists the members it waits for', () => {
  const behind = fenced(1, { received: '0:11' });
  const other = fenced(2);
  const refused = chooseWinner([behind, other], { stuck: ['mysql-1'] });
  assert.equal(
    refused.kind === 'refused' && refused.remedy,
    'Start the last primary with its existing data directory, or wait for the applier.',
  );
  const waiting = chooseWinner([behind, other]);
  assert.deepEqual(waiting.kind === 'wait' && waiting.members, ['mysql-1']);
});

test('an election is not refused while a member applies one long transaction, but waits for that member', () => {
  const slow = fenced(1, { received: '0:11', applier: { applyingMs: 95_000 } });
  assert.deepEqual(chooseWinner([slow, fenced(2)], { stuck: ['mysql-1'] }), {
    kind: 'wait',
    members: ['mysql-1'],
    reason: 'mysql-1 still has to apply 1 transactions',
  });
});
