import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkHistory } from './check.ts';
import type { ObservedRow } from './file-format.ts';
import {
  create,
  kindsIn,
  linesOf,
  page,
  read,
  remove,
  replace,
  exchange,
  verdictOf,
  wrongIn,
} from './testing.ts';
import { countsOf } from './violation.ts';

/** Test rows as [id, name, value]. `A1` is row `a` with value 1. */
const A1 = [7, 'a', 1] as const;
const A2 = [7, 'a', 2] as const;
const A3 = [7, 'a', 3] as const;
const B1 = [8, 'b', 1] as const;
/** The same row as `A1`, with a different ID. */
const A1_AGAIN = [8, 'a', 1] as const;

const CREATED = create([0, 10], A1);
const REPLACED = replace([20, 30], A2);
/** A write that got no response. */
const NO_RESPONSE = replace([20, null], A2);
/** The options of an ordinary read, which does not demand the latest state. */
const usual = { newest: false };

test('accepts a history whose reads and final rows match the acknowledged writes', () => {
  const operations = [
    CREATED,
    REPLACED,
    read([40, 50], A2),
    page([40, 50], [A2]),
    create([20, 60], B1),
    remove([70, 80], 8),
    read([90, 95], [8, 'b', null]),
  ];
  assert.deepEqual(verdictOf(operations, [A2]), {
    writes: 4,
    reads: 3,
    rows: 2,
    undecided: 0,
    wrong: [],
  });
});

test('lost: reports an acknowledged create, replace or delete that the final table does not reflect', () => {
  assert.equal(
    wrongIn([CREATED], [])[0],
    'lost: Row a: value 1 was acknowledged; in the final table, the row is missing.',
  );
  assert.equal(
    wrongIn([CREATED, REPLACED], [A1])[0],
    'lost: Row a: value 2 was acknowledged; in the final table, the value is 1.',
  );
  assert.equal(
    wrongIn([CREATED, remove([20, 30], 7)], [A1])[0],
    'lost: Row a: its deletion was acknowledged; in the final table, the value is 1.',
  );
});

test('a write without a response may or may not apply, and overlapping writes apply in either order', () => {
  assert.deepEqual(wrongIn([CREATED, NO_RESPONSE], [A1]), []);
  assert.deepEqual(wrongIn([CREATED, NO_RESPONSE], [A2]), []);
  const overlapping = [CREATED, replace([20, 40], A2), replace([30, 50], A3)];
  assert.deepEqual(wrongIn(overlapping, [A2]), []);
  assert.deepEqual(wrongIn(overlapping, [A3]), []);
  assert.deepEqual(wrongIn([create([0, null], A1)], []), []);
  assert.deepEqual(wrongIn([create([0, null], A1)], [[9, 'a', 1]]), []);
});

test('accepts a missing row if its delete got no response, but reports the row as lost if the delete was rejected', () => {
  assert.deepEqual(wrongIn([CREATED, remove([20, null], 7)], []), []);
  assert.deepEqual(wrongIn([CREATED, remove([20, null], 7)], [A1]), []);
  for (const status of [404, 412]) {
    assert.ok(
      kindsIn([CREATED, remove([20, 30], 7, { type: 'fail', status })], []).includes('lost'),
    );
  }
});

test('duplicated: reports a row or ID that appears twice in the final table, in a list response, or across responses', () => {
  const twice: readonly ObservedRow[] = [A1, A1_AGAIN];
  const expected = 'duplicated: Row a exists 2 times, as ids 7, 8.';
  assert.ok(wrongIn([CREATED], twice).includes(expected));
  assert.ok(wrongIn([create([0, null], A1)], twice).includes(expected));
  assert.ok(wrongIn([CREATED], [[9, 'a', 1]]).includes('duplicated: Row a has the ids 7 and 9.'));
  assert.deepEqual(wrongIn([CREATED, page([20, 30], [A1, A1])], [A1]), [
    'duplicated: A row appears twice in read 2 of p.',
  ]);
  assert.ok(
    wrongIn([CREATED, create([20, 30], [7, 'b', 1])], [A1]).includes(
      'duplicated: Id 7 was returned for both row a and row b.',
    ),
  );
});

test('invented: reports a value that was never written, came from a rejected write, or was read before its write was sent', () => {
  const found = (operations: Parameters<typeof wrongIn>[0], final: readonly ObservedRow[]) =>
    wrongIn(operations, final).filter((text) => text.startsWith('invented'));
  const stranger = ['invented: Id 9 is in the final table, but no client wrote it.'];
  assert.deepEqual(found([CREATED], [A1, [9, 'z', 1]]), stranger);
  assert.deepEqual(found([CREATED], [A1, [9, null, 1]]), stranger);
  assert.deepEqual(found([CREATED], [A3]), [
    'invented: Row a: value 3 is in the final table, but no client wrote it.',
  ]);
  const refused = replace([20, 30], A2, { type: 'fail', status: 422 });
  assert.deepEqual(found([CREATED, refused], [A2]), [
    'invented: Row a: value 2 is in the final table, although its write failed (422).',
  ]);
  assert.equal(found([create([0, 10], A1, { type: 'fail', status: 422 })], [A1]).length, 1);
  assert.deepEqual(found([CREATED, refused, page([40, 50], [A2])], [A1]), [
    'invented: Row a: value 2 was returned by read 3 of p, although its write failed (422).',
  ]);
  const early = page([0, 5], [A1], { fresh: 'no-primary' });
  assert.deepEqual(found([early, create([10, 20], A1)], [A1]), [
    'invented: Row a: value 1 was returned by read 1 of p (no-primary) before it was sent.',
  ]);
});

test('vanished: reports an unacknowledged write that a client read but the final table lacks', () => {
  for (const fresh of [undefined, 'no-primary']) {
    const more = fresh === undefined ? usual : { ...usual, fresh };
    const seen = [CREATED, NO_RESPONSE, page([40, 50], [A2], more)];
    const name = `read 3 of p${fresh === undefined ? '' : ' (no-primary)'}`;
    const text = `vanished: Row a: value 2 was returned by ${name}; in the final table,`;
    assert.deepEqual(wrongIn(seen, [A1]), [`${text} the value is 1.`]);
    assert.ok(wrongIn(seen, []).includes(`${text} the row is missing.`));
    assert.deepEqual(wrongIn(seen, [A2]), []);
    assert.deepEqual(wrongIn([...seen, remove([60, null], 7)], []), []);
    assert.deepEqual(wrongIn([...seen, replace([60, 70], A3)], [A3]), []);
  }
  const newest = [CREATED, NO_RESPONSE, read([30, 40], A2)];
  assert.deepEqual(kindsIn(newest, [A1]), ['not linearizable', 'vanished']);
});

test('stale: reports a read that lags by more than two seconds and is not marked stale by an X-Freshness header', () => {
  const written = [CREATED, REPLACED];
  const late = read([2031, 2050], A1, usual);
  assert.deepEqual(wrongIn([...written, late], [A2]), [
    'stale: Row a: value 2 was acknowledged 2001 ms before read 3 of p, which returned value 1.',
  ]);
  assert.deepEqual(wrongIn([...written, read([2030, 2050], A1, usual)], [A2]), []);
  assert.deepEqual(kindsIn([...written, page([2040, 2050], [A1], usual)], [A2]), ['stale']);
  assert.deepEqual(kindsIn([...written, read([2040, 2050], [7, 'a', null], usual)], [A2]), [
    'stale',
  ]);
});

test('stale: reports a no-cache read that misses a write acknowledged before the read started', () => {
  const checkRead = (fromMs: number, value: number | null) =>
    kindsIn([CREATED, REPLACED, read([fromMs, 50], [7, 'a', value])], [A2]);
  assert.deepEqual(checkRead(40, 1), ['not linearizable', 'stale']);
  assert.deepEqual(checkRead(40, null), ['not linearizable', 'stale']);
  assert.deepEqual(checkRead(29, 1), []);
});

test('stale: reports a row returned over two seconds after its deletion, but accepts a 404 while the delete is in flight', () => {
  const deleted = [CREATED, remove([20, 40], 7)];
  assert.deepEqual(wrongIn([...deleted, read([30, 35], [7, 'a', null])], []), []);
  assert.deepEqual(wrongIn([...deleted, read([2050, 2060], A1, usual)], []), [
    'stale: Row a: its deletion was acknowledged 2010 ms before read 3 of p, which returned value ' +
      '1.',
  ]);
});

test('a response that the API marks as possibly stale with X-Freshness is exempt from the staleness check', () => {
  for (const fresh of ['edge-stale', 'no-primary']) {
    const old = [CREATED, REPLACED, read([9000, 9010], A1, { fresh })];
    const { reads, wrong } = verdictOf(old, [A2]);
    assert.deepEqual([reads, wrong], [0, []]);
    const never = [CREATED, REPLACED, read([900, 910], [7, 'a', 5], { fresh })];
    assert.deepEqual(kindsIn(never, [A2]), ['invented']);
  }
});

test('own write: a read that sends the cookie returned by a write must see that write and all earlier writes', () => {
  const written = [
    create([0, 10], A1, { position: [1, 5] }),
    replace([20, 30], A2, { position: [1, 6] }),
  ];
  const checkRead = (more: object) =>
    wrongIn([...written, read([40, 50], A1, { newest: false, ...more })], [A2]);
  const missed = [
    'own write: Row a: read 3 of p returned value 1, although its client has the cookie of value 2 or ' +
      'of a later write.',
  ];
  assert.deepEqual(checkRead({ seen: [1, 6] }), missed);
  assert.deepEqual(checkRead({ seen: [2, 1] }), missed);
  assert.deepEqual(checkRead({ seen: [1, 5] }), []);
  assert.deepEqual(checkRead({}), []);
  assert.deepEqual(checkRead({ seen: [1, 6], fresh: 'no-primary' }), []);
});

test('stale: reports a list response that omits an acknowledged row at its start, middle or end', () => {
  const names = ['a', 'b', 'c', 'd'];
  const rows = names.map((row, index) => create([0, 10], [index + 1, row, 1]));
  const final = names.map((row, index): ObservedRow => [index + 1, row, 1]);
  const ab = final.slice(0, 2);
  const bc = final.slice(1, 3);
  const missing = (name: string) => [
    `stale: Row ${name}: value 1 was acknowledged 10 ms before read 5 of p, which did not return ` +
      'the row.',
  ];
  const shown = (shownRows: readonly ObservedRow[], more: object) =>
    wrongIn([...rows, page([20, 30], shownRows, more)], final);
  assert.deepEqual(shown(ab, { limit: 2 }), []);
  assert.deepEqual(shown(final.slice(0, 3).toSpliced(1, 1), { limit: 2 }), missing('b'));
  assert.deepEqual(shown(bc, { limit: 2 }), missing('a'));
  assert.deepEqual(shown(bc, { limit: 2, start: 1 }), []);
  assert.deepEqual(shown(bc, { limit: 3, start: 1 }), missing('d'));
  const first = page([20, 30], [[1, 'a', 1]], { limit: 1, next: 'x' });
  const after = (shownRows: readonly ObservedRow[]) =>
    wrongIn(
      [...rows, first, exchange('page', [40, 50], { after: 'x', limit: 2, rows: shownRows })],
      final,
    );
  assert.deepEqual(after(bc), []);
  assert.deepEqual(after(final.slice(2)), [
    'stale: Row b: value 1 was acknowledged 30 ms before read 6 of p, which did not return the row.',
  ]);
});

test('order: reports a list response whose rows are not in sort order', () => {
  const rows = [CREATED, create([0, 10], B1)];
  const wrong = wrongIn([...rows, page([20, 30], [B1, A1])], [A1, B1]);
  assert.deepEqual(wrong, ['order: In read 3 of p row a is out of sort order.']);
});

test('idempotency: requests with the same key must get the same response and apply once', () => {
  const created = create([0, 10], A1, { key: 'k' });
  assert.deepEqual(wrongIn([created, create([20, 30], A1, { key: 'k' })], [A1]), []);
  const twice = wrongIn([created, create([20, 30], A1_AGAIN, { key: 'k' })], [A1, A1_AGAIN]);
  assert.ok(
    twice.includes(
      'idempotency: The idempotency key k of a create got 2 different responses: ' +
        '201 for id 7 with ETag –; 201 for id 8 with ETag –.',
    ),
  );
  assert.ok(twice.includes('duplicated: Row a has the ids 7 and 8.'));
});

test('detects a retried write that is applied again and overwrites a later write', () => {
  const again = [
    CREATED,
    replace([20, 30], A2, { key: 'k' }),
    replace([40, 50], A3),
    replace([60, 70], A2, { key: 'k' }),
  ];
  assert.deepEqual(wrongIn([...again, read([80, 90], A3)], [A3]), []);
  assert.deepEqual(kindsIn([...again, read([80, 90], A2)], [A2]), [
    'lost',
    'not linearizable',
    'stale',
  ]);
});

test('a write that got no response and its successful retry count as one write in the history', () => {
  const attempts = [
    CREATED,
    replace([20, null], A2, { key: 'k' }),
    replace([60, 70], A2, { key: 'k' }),
  ];
  const reads = [read([30, 40], A1), read([50, 55], A2)];
  assert.deepEqual(wrongIn([...attempts, ...reads], [A2]), []);
  assert.deepEqual(kindsIn([...attempts, read([80, 90], A1)], [A2]), ['not linearizable', 'stale']);
});

test('not linearizable: reports an unacknowledged write that one read sees and a later read does not', () => {
  const operations = [CREATED, NO_RESPONSE, read([30, 40], A2), read([50, 60], A1)];
  assert.deepEqual(wrongIn(operations, [A2]), [
    'not linearizable: Row a of "drill": no serial order explains read 1 (50–60 ms) after ' +
      'create 1 (0–10 ms), replace by 2 → unknown (20–? ms), read 2 (30–40 ms).',
  ]);
});

test('not linearizable: reports two If-Match writes that both succeed on the same ETag', () => {
  const operations = [
    create([0, 10], A1, { etag: '"1"' }),
    replace([20, 50], A2, { ifMatch: '"1"', etag: '"2"' }),
    replace([20, 50], A3, { ifMatch: '"1"', etag: '"3"' }),
  ];
  assert.deepEqual(kindsIn(operations, [A3]), ['not linearizable']);
});

test('not linearizable: reports a 412 for a matching If-Match, and a 404 for an existing row', () => {
  const created = create([0, 10], A1, { etag: '"1"' });
  const refused = replace([40, 50], A2, { ifMatch: '"1"', type: 'fail', status: 412 });
  const notFound = remove([40, 50], 7, { type: 'fail', status: 404 });
  assert.deepEqual(kindsIn([created, refused], [A1]), ['not linearizable']);
  assert.deepEqual(wrongIn([created, replace([20, 30], A3), refused], [A3]), []);
  assert.deepEqual(kindsIn([created, notFound], [A1]), ['not linearizable']);
  assert.deepEqual(wrongIn([created, remove([20, 30], 7), notFound], []), []);
});

test('the history report counts each kind of consistency violation in exactly one of its totals', () => {
  assert.deepEqual(
    countsOf([
      'lost',
      'duplicated',
      'invented',
      'idempotency',
      'stale',
      'vanished',
      'not linearizable',
    ]),
    { lost: 1, duplicated: 3, wrongReads: 3 },
  );
});

test('rejects a truncated or malformed history with the reason', () => {
  const text = linesOf([CREATED], [A1]);
  assert.throws(
    () => checkHistory(text.split('\n').slice(1).join('\n')),
    /its header line is missing/,
  );
  assert.throws(
    () => checkHistory(text.split('\n').slice(0, 3).join('\n')),
    /its last line is missing/,
  );
  assert.throws(
    () => checkHistory(text.replace('{"type":"invoke"', '{"type":')),
    /line 2 is not JSON/,
  );
});
