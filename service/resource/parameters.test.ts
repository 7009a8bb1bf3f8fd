import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Problem } from '../http/errors.ts';
import { Cursors, readListQuery } from './parameters.ts';

const cursors = new Cursors('a secret for tests only');
const AFTER = { sortedBy: null, id: 7 };

test('a cursor round-trips, and a forged cursor is rejected', () => {
  const largest = { sortedBy: '2016-05-07 00:00:00', id: 9_007_199_254_740_991 };
  for (const cursor of [AFTER, largest])
    assert.deepEqual(cursors.read(cursors.write(cursor)), cursor);
  const ours = cursors.write(AFTER);
  const forged = [
    '',
    'x',
    new Cursors('another secret for tests').write(AFTER),
    `${ours}=`,
    `${ours}A`,
    ours.slice(1),
    ours.toUpperCase(),
    Buffer.from('|7').toString('base64url'),
  ];
  for (const text of forged) assert.equal(cursors.read(text), undefined, text);
});

test('parses the pagination parameters "start", "limit" and "after", and applies their defaults', () => {
  assert.deepEqual(readListQuery('', cursors), { limit: 10, start: 0 });
  assert.deepEqual(readListQuery('start=20&limit=100', cursors), { limit: 100, start: 20 });
  assert.deepEqual(readListQuery('start=1+200&limit=%2B5.0', cursors), { limit: 5, start: 1200 });
  const query = `limit=1&after=${cursors.write(AFTER)}`;
  assert.deepEqual(readListQuery(query, cursors), { limit: 1, after: AFTER });
});

/** Returns the names of the parameters that a query string is rejected for. */
function wrong(query: string): readonly string[] {
  try {
    readListQuery(query, cursors);
  } catch (error) {
    assert.ok(error instanceof Problem);
    assert.equal(error.status, 400);
    return (error.details.errors ?? []).map(({ field }) => field);
  }
  return [];
}

test('rejects an invalid query string with 400, and names each invalid parameter', () => {
  assert.deepEqual(wrong('start=abc&limit=0&colour=red'), ['colour', 'limit', 'start']);
  const starts = [
    '-1',
    '1.5',
    '1e3',
    '',
    '%20',
    '0x1',
    '1,234',
    '1.000',
    '99999999999999999999',
    '9007199254740993',
    '%E0%A4%A',
    '１',
  ];
  for (const start of starts) assert.deepEqual(wrong(`start=${start}`), ['start'], start);
  for (const limit of ['101', '0', 'ten', ''])
    assert.deepEqual(wrong(`limit=${limit}`), ['limit'], limit);
  assert.deepEqual(wrong('limit=1&limit=2'), ['limit']);
  assert.deepEqual(wrong('after=xyz'), ['after']);
  assert.deepEqual(wrong(`start=1&after=${cursors.write(AFTER)}`), ['start']);
});
