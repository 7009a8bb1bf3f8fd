import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withQuotes } from './quotes.ts';

const rows = [
  { what: 'holdfast, received', value: 200 },
  { what: 'holdfast, synced', value: 400 },
];
const ALL = {
  rates: [{ name: 'peers-kill', rows }],
  drills: [{ drill: 'koa-kill', requests: 12_000, failed: 0 }],
};

for (const [what, before, after] of [
  ['the write gap in the default mode', '**writes resume in 1 s**', '**writes resume in 400 ms**'],
  [
    'each guarantee whose drill was measured',
    '| A | `koa-kill` | not yet |\n| B | `all-kill` | not yet |',
    '| A | `koa-kill` | 0 of 12,000 requests failed |\n| B | `all-kill` | not yet |',
  ],
] as const)
  test(`updates the quoted figure for ${what}`, () => assert.equal(withQuotes(before, ALL), after));
