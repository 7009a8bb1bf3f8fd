import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Action, ListStep, Operation } from '../history.ts';
import { historyOf, operation } from '../testing/histories.ts';
import { checkHistory } from './check.ts';

/** Returns the kind of each finding, and the start times of its operations. */
const found = (...all: Operation[]): string[] =>
  checkHistory(historyOf(all)).map(
    ({ kind, operations }) => `${kind}: ${operations.map(({ startMs }) => startMs).join(' ')}`,
  );

const at = (ms: number, action: Action): Operation => operation(ms, ms + 1, action);
const lists = (...steps: ListStep[]): Action => ({ type: 'lists', steps });
const read = (value: number | null, server = 1): Action => ({
  type: 'read',
  key: 1,
  forUpdate: false,
  value,
  server,
});

test('finds lost writes that changed nothing on a deposed primary', () => {
  const write = at(0, { type: 'write', key: 1, value: 2 });
  assert.deepEqual(found(write, at(10, { type: 'delete', key: 1, matched: false })), [
    'not linearizable: 0 10',
  ]);
  const update = at(10, { type: 'update', key: 1, value: 1, matched: true });
  assert.deepEqual(found(write, update, at(20, read(2))), ['not linearizable: 0 10 20']);
});

test('decides a register with many unknown writes', () => {
  const writes = Array.from({ length: 60 }, (_, ms) =>
    operation(ms, ms, { type: 'write', key: 1, value: ms + 1 }, 'unknown'),
  );
  assert.deepEqual(found(...writes, at(100, read(7)), at(110, read(3))), []);
  assert.deepEqual(found(...writes, at(100, read(7)), at(110, read(null))), [
    'not linearizable: 100 110',
  ]);
});

test('names lost, duplicated and aborted appends', () => {
  const append = at(0, lists({ key: 1, append: 5 }));
  const reading = (...values: number[]): Operation => at(10, lists({ key: 1, read: values }));
  assert.deepEqual(found(append, reading()), ['lost write: 0 10']);
  assert.deepEqual(found(append, reading(5, 5)), ['duplicated write: 0 10']);
  assert.deepEqual(found({ ...append, outcome: 'failed' }, reading(5)), ['aborted read: 0 10']);
});

test('finds write skew', () => {
  const first = at(0, lists({ key: 1, read: [] }, { key: 2, append: 1 }));
  const second = at(1, lists({ key: 2, read: [] }, { key: 1, append: 2 }));
  assert.deepEqual(found(first, second), ['not serializable: 0 1']);
});

test('reduces a long cycle to two transactions', () => {
  const others = [10, 20, 30, 40].map((ms) => at(ms, lists({ key: 2, read: [] })));
  const reads = [at(50, lists({ key: 1, read: [] })), at(60, lists({ key: 1, read: [5] }))];
  assert.deepEqual(found(at(0, lists({ key: 1, append: 5 })), ...others, ...reads), [
    'not serializable: 50 0',
  ]);
});

test('compares the inserts with the final scan', () => {
  const insert = at(0, { type: 'insert', value: 1 });
  const scan = (...values: number[]): Operation => at(10, { type: 'scan', values });
  assert.deepEqual(found(insert, scan()), ['lost write: 0 10']);
  assert.deepEqual(found({ ...insert, outcome: 'unknown' }, scan()), []);
  assert.deepEqual(found({ ...insert, outcome: 'failed' }, scan(1)), ['aborted read: 0 10']);
});

test('finds XA transactions and events that took effect twice, or never', () => {
  const final = (balance: number): Operation =>
    at(10, { type: 'balances', rows: balance === 0 ? [] : [{ key: 1, balance }] });
  for (const type of ['xa prepare', 'event'] as const) {
    const credit = at(0, { type, key: 1 });
    assert.deepEqual(found(credit, final(1)), []);
    assert.deepEqual(found(credit, final(0)), ['lost write: 0 10']);
    assert.deepEqual(found({ ...credit, outcome: 'unknown' }, final(0)), []);
    assert.deepEqual(found({ ...credit, outcome: 'unknown' }, final(2)), [
      'duplicated write: 0 10',
    ]);
    assert.deepEqual(found({ ...credit, outcome: 'failed' }, final(1)), ['aborted read: 0 10']);
  }
});

test('checks the total of complete audits', () => {
  const audit = at(0, { type: 'audit', balances: [3, -2] });
  assert.deepEqual(found(audit), ['wrong total: 0']);
  assert.deepEqual(found({ ...audit, outcome: 'failed' }), []);
});

test('counts a lock as held only until its last successful statement was sent', () => {
  const lost = (untilMs: number): Operation =>
    operation(0, 900, { type: 'named lock', hold: { fromMs: 1, untilMs } }, 'unknown');
  const next = operation(10, 60, { type: 'named lock', hold: { fromMs: 20, untilMs: 50 } });
  assert.deepEqual(found(lost(20), next), []);
  assert.deepEqual(found(lost(21), next), ['lock held twice: 0 10']);
  assert.deepEqual(found(at(0, { type: 'named lock', wasLost: true })), ['lock lost: 0']);
});

test('allows the read port two seconds with a primary, and staleReadSeconds without one', () => {
  const insert = at(0, { type: 'insert', value: 1 });
  const missing = (ms: number): Operation => at(ms, { type: 'replica read', value: null });
  const primary = Array.from({ length: 50 }, (_, index) => at(index * 100, read(null)));
  assert.deepEqual(found(insert, ...primary, missing(2000)), []);
  assert.deepEqual(found(insert, ...primary, missing(2100)), ['stale replica read: 0 2100']);
  assert.deepEqual(found(insert, ...primary.toSpliced(18, 8), missing(2100)), []);
  assert.deepEqual(found(insert, ...primary, at(2200, read(null, 2)), missing(2100)), []);
  assert.deepEqual(found(insert, missing(301_000)), ['stale replica read: 0 301000']);
});

test('reports the errors that one server would not return', () => {
  const failing = (
    code: number | string,
    action: Action = { type: 'insert', value: 1 },
  ): string[] => found({ ...at(0, action), outcome: 'unknown', error: { code, message: '' } });
  for (const code of [1213, 1205, 'ECONNRESET']) assert.deepEqual(failing(code), []);
  for (const code of [1290, 3032, 1062, 1105, 1114, 'PROTOCOL_UNEXPECTED_PACKET'])
    assert.deepEqual(failing(code), ['unexpected error: 0']);
  assert.deepEqual(failing(1105, { type: 'connect' }), []);
  assert.deepEqual(failing(1213, read(null)), ['unexpected error: 0']);
  const generated: Action = { type: 'generated SQL', seed: 1, sql: '' };
  assert.deepEqual(failing(1062, generated), []);
  assert.deepEqual(failing(1290, generated), ['unexpected error: 0']);
  const commit = { type: 'xa commit', xid: '' } as const;
  assert.deepEqual(failing(1397, { ...commit, isRecovered: true }), []);
  assert.deepEqual(failing(1397, { ...commit, isRecovered: false }), ['unexpected error: 0']);
});

test('allows a disk error in a round that injects one', () => {
  const insert = at(0, { type: 'insert', value: 1 });
  const history = historyOf([
    { ...insert, outcome: 'unknown', error: { code: 1114, message: '' } },
  ]);
  assert.deepEqual(checkHistory(history, { hasDiskErrors: true }), []);
});

test('does not pass a round without final reads', () => {
  assert.equal(checkHistory({ ...historyOf([]), hasFinalReads: false })[0]?.kind, 'undecided');
});
