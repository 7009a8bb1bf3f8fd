import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Digest } from './digests.ts';
import { StatementTotals } from './statement-totals.ts';
import { differingVariables, type Variables } from './variables.ts';

const digest = (calls: number, firstSeen: string): Digest => ({
  database: 'shop',
  digest: 'd',
  statement: 'COMMIT',
  calls,
  totalSeconds: calls,
  maxSeconds: 1,
  rowsExamined: 0,
  firstSeen,
});

test('counts each call once through repeated readings, late readings and restarts', () => {
  const totals = new StatementTotals();
  const callsAfter = (member: string, digests: readonly Digest[], isComplete: boolean) => {
    totals.record(member, digests, isComplete);
    return totals.costs.map(({ calls }) => calls).join();
  };
  assert.equal(callsAfter('mysql-0', [digest(5, 'noon')], true), '5');
  assert.equal(callsAfter('mysql-0', [digest(7, 'noon')], false), '7');
  assert.equal(callsAfter('mysql-0', [digest(6, 'noon')], false), '7');
  assert.equal(callsAfter('mysql-1', [digest(10, 'noon')], true), '17');
  assert.equal(callsAfter('mysql-1', [], true), '17');
  assert.equal(callsAfter('mysql-1', [digest(1, 'evening')], false), '18');
  assert.equal(callsAfter('mysql-0', [digest(20, 'evening')], false), '38');
});

test('compares only serving members with the same version and configuration', () => {
  const member = (values: Variables['values']): Variables => ({
    values: {
      version: '9.7.4',
      report_user: 'a',
      offline_mode: 'OFF',
      wait_timeout: '1',
      ...values,
    },
    assigned: ['wait_timeout', 'read_only'],
  });
  const namedBeside = (values: Variables['values']): readonly string[] =>
    differingVariables(
      new Map([
        ['mysql-0', member({})],
        ['mysql-1', member({ wait_timeout: '2', read_only: 'ON', port: '1', ...values })],
      ]),
    ).map(({ name }) => name);
  assert.deepEqual(namedBeside({}), ['wait_timeout']);
  for (const values of [{ version: '8.4.6' }, { report_user: 'b' }, { offline_mode: 'ON' }])
    assert.deepEqual(namedBeside(values), []);
});

test("a statement's total time goes on after MySQL's timer has overflowed", () => {
  const totals = new StatementTotals();
  for (const [calls, totalSeconds] of [
    [1, 18_446_000],
    [2, 100],
    [3, 200],
  ] as const)
    totals.record('mysql-0', [{ ...digest(calls, 'noon'), totalSeconds }], true);
  assert.equal(Math.round(totals.costs[0]?.totalSeconds ?? 0), 18_446_944);
});
