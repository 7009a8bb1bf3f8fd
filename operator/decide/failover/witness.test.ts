import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closed, gone, member, primary } from '../fixtures.ts';
import { mayFence } from '../quorum.ts';

const RESTARTED = { durability: 'received', guarantor: 'mysql-0' } as const;
const RUNNING = { ...RESTARTED, skipsSyncs: true };

for (const [what, members, expected] of [
  ['replicas that kept running', [gone(0), member(1, RUNNING), member(2, RUNNING)], 'may'],
  ['one restarted replica', [gone(0), closed(1, RESTARTED), member(2, RUNNING)], 'too-few'],
  ['a restarted replica and its guarantor', [closed(0), closed(1, RESTARTED), gone(2)], 'may'],
  [
    'a wiped guarantor',
    [closed(0, { promise: null }), closed(1, RESTARTED), member(2, RUNNING)],
    'too-few',
  ],
] as const) {
  test(`with unsynced relay logs and ${what}, the failover quorum check returns "${expected}"`, () => {
    assert.equal(mayFence(members, undefined).kind, expected);
  });
}

test('if a restarted replica may have lost acknowledged commits, a failover closes the still-working primary gracefully before detaching the replicas', () => {
  assert.deepEqual(mayFence([primary(0), closed(1, RESTARTED), member(2, RUNNING)], 'mysql-0'), {
    kind: 'may',
    fence: ['mysql-1', 'mysql-2'],
    drain: true,
  });
});

test('when a failover is refused because unsynced writes may be lost, the message names mysql.durability, the old primary and --accept-loss', () => {
  assert.match(
    JSON.stringify(mayFence([gone(0), closed(1, RESTARTED), closed(2, RESTARTED)], undefined)),
    /mysql-1 and mysql-2 restarted.*mysql.durability: received.*Start mysql-0 .*failover --accept-loss/,
  );
});
