import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSince } from './since.ts';

process.env['TZ'] = 'Europe/Berlin';
const now = Date.parse('2026-12-25T07:00:00Z');

test('accepts durations and times as people type them', (t) => {
  t.mock.timers.enable({ apis: ['Date'], now });
  const cases = {
    '2026-12-24T19:00': ['12h', '12H', ' 12 hours ago ', '-12h', '720m', '0.5d', 'last 12 hrs'],
    '2026-12-25T05:30': ['1h30m', '1h 30min', '1,5h', '1 hour and 30 minutes', '6:30', '5:30 UTC'],
    '2026-12-25T06:00': ['an hour ago', '"3600s"', '7am', 'today 07:00', '2026-12-25 07:00'],
    '2026-12-24T21:00': ['22:00', '10 pm', '21:00Z', 'yesterday 22:00', 'Yesterday at 10pm'],
    '2026-12-23T23:00': ['yesterday', '2026-12-24', '24 Dec 2026'],
    '2026-12-18T07:00': ['1w'],
    '1970-01-01T00:00': ['99999999999999w'],
  };
  for (const [expected, texts] of Object.entries(cases))
    for (const text of texts)
      assert.equal(new Date(parseSince(text)).toISOString().slice(0, 16), expected, text);
});

test('refuses other text, and says why', (t) => {
  t.mock.timers.enable({ apis: ['Date'], now });
  const cases = [
    [/^The unit is missing/, '12', '1.5'],
    [/^M could mean/, '1M'],
    [/^Expected a duration/, '', 'h', '12x', '1h30', '1,000s', '2 months', 'soon'],
    [/in the future/, '2026-12-26', 'today 22:00'],
    [/ambiguous/, '01/02/2026'],
    [/day 30 is out of range/, '2026-02-30'],
  ] as const;
  for (const [message, ...texts] of cases)
    for (const text of texts) assert.throws(() => parseSince(text), { message }, text);
});
