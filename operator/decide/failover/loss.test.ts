import assert from 'node:assert/strict';
import { test } from 'node:test';
import { largeGtidSet } from '../../../testing/fixtures/gtids.ts';
import { closed, fenced, gone, gtids, member } from '../fixtures.ts';
import { planLoss } from './loss.ts';

test('the plan for a forced failover lists all known transactions that would be lost', () => {
  const plan = planLoss([
    gone(0, { executed: '0:1-14' }),
    member(1, { executed: '0:1-12' }),
    gone(2, { row: null, executed: '0:1-13' }),
  ]);
  assert.deepEqual(
    [plan?.member, plan?.lost, plan?.away],
    ['mysql-1', gtids('0:13-14'), ['mysql-0', 'mysql-2']],
  );
  assert.match(
    plan?.text ?? '',
    /^mysql-1 would become the primary. 2 transactions that other members/,
  );
  assert.match(
    plan?.text ?? '',
    /would be lost: \S+:13-14. Any transactions that mysql-0 and mysql-2 committed/,
  );
});

test('a forced failover picks the member with the highest epoch, even if another has more transactions', () => {
  assert.equal(
    planLoss([
      closed(0, { executed: '0:1-99', row: [1, 0] }),
      closed(1, { executed: '0:1-10,1:1', row: [2, 1] }),
    ])?.member,
    'mysql-1',
  );
});

test('within one epoch, a forced failover picks the member with the most transactions, including unapplied ones', () => {
  assert.equal(
    planLoss([
      fenced(1, { executed: '0:1-10' }),
      fenced(2, { executed: '0:1-9', received: '0:10-12' }),
    ])?.member,
    'mysql-2',
  );
});

test('a forced failover never promotes an empty member', () => {
  assert.equal(planLoss([closed(1, { executed: '', row: null })]), undefined);
});

test("the ID of a forced failover's plan changes when an unreachable member comes back", () => {
  const before = planLoss([gone(0), member(1), gone(2, { row: null })]);
  const after = planLoss([gone(0), member(1), member(2)]);
  assert.notEqual(before?.id, after?.id);
});

test('the ID and description of a forced failover plan stay short with 25,000 lost GTID tags, yet one more lost GTID changes the ID', () => {
  const [plan, other] = ['', ':9'].map((more) =>
    planLoss([
      gone(0, { executed: `0:1-10,${largeGtidSet('1')}${more}` }),
      member(1, { executed: '0:1-10' }),
    ]),
  );
  assert.equal(plan?.lost.size, 25_000);
  assert.ok(plan.id.length < 200 && plan.text.length < 1000);
  assert.notEqual(plan.id, other?.id);
});
