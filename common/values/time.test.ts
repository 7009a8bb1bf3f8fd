import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseTime } from './time.ts';

process.env['TZ'] = 'Europe/Berlin';
const iso = (text: string, options = {}): string =>
  new Date(parseTime(text, options)).toISOString();

test('parseTime returns the same result for one instant written in several common formats', () => {
  for (const text of [
    '2026-12-25T07:42:00Z',
    '2026-12-25 8:42',
    ' "2026-12-25  08:42" ',
    '2026/12/25 8:42 AM',
    '2026-12-25 8:42+0100',
    '2026-12-25 08:42:00 +01',
    '2026-12-25 08:42:00 +0100 CET',
    '2026-12-25 7:42 UTC',
    '2026-12-25 8:42 UTC+1',
    '2026-12-24 11:42 pm -08:00',
    '2026-12-25 13:12 +530',
    '20261225T074200Z',
    '20261225T131200+0530',
    'Fri, 25 Dec 2026 07:42:00 GMT',
    'December 25, 2026 8:42',
    'Fri Dec 25 07:42:00 UTC 2026',
  ])
    assert.equal(iso(text), '2026-12-25T07:42:00.000Z', text);
});

test('parseTime defaults to the local time zone and to midnight, and accepts fractional seconds', () => {
  assert.equal(iso('2026-7-1'), '2026-06-30T22:00:00.000Z');
  assert.equal(iso('2026-7-1', { zone: 'utc' }), '2026-07-01T00:00:00.000Z');
  assert.equal(iso('2028-02-29 12:00:01,5 am Z'), '2028-02-29T00:00:01.500Z');
  assert.equal(iso('2026-12-25 07:42:00.123999Z'), '2026-12-25T07:42:00.123Z');
});

test("a time without a date gets today's date in the given time zone, or in the local time zone if none is given", (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.UTC(2026, 11, 24, 23, 30) });
  assert.equal(iso('0:10'), '2026-12-24T23:10:00.000Z');
  assert.equal(iso('0:10 UTC'), '2026-12-24T00:10:00.000Z');
  assert.throws(() => parseTime('0:10', { requireDate: true }), /date is missing/);
});

test('parseTime rejects an impossible or ambiguous time with an error that gives the reason', () => {
  for (const [text, message] of [
    ['', /Expected a time/],
    ['5', /Expected a time/],
    ['2026-12-17T10', /Expected a time/],
    ['2026-12-25-08:42', /Expected a time/],
    ['2026-12-25-10', /Expected a time/],
    ['12/11/2026', /day and month is ambiguous/],
    ['12.11.26 10:00', /day and month is ambiguous/],
    ['2026-17-01', /month 17 is out of range/],
    ['2026-02-30', /day 30 is out of range/],
    ['Monday 5:00', /date is missing/],
    ['Mon, 25 Dec 2026 8:42', /2026-12-25 is a Friday/],
    ['25:00', /out of range/],
    ['10:71', /out of range/],
    ['13:00 pm', /out of range/],
    ['2026-12-25 8:42 CST', /zone CST is not supported/],
    ['2026-12-25 8:42 +25:00', /not supported/],
    ['2026-03-29 2:30', /does not exist/],
    ['2026-10-25 2:30', /occurs twice/],
  ] as const)
    assert.throws(() => parseTime(text), { name: 'RangeError', message }, text);
});
