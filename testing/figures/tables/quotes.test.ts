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
  fleet: {
    local: { writeGapMs: 1234, aborts: 7 },
    kubernetes: { writeGapMs: 56_700, aborts: 199 },
  },
};

for (const [what, before, after] of [
  ['the write gap in the default mode', '**writes resume in 1 s**', '**writes resume in 400 ms**'],
  [
    'a local failover with many connections',
    'It runs on Kubernetes. Writes pause for 9 s, and 9 transactions abort.',
    'It runs on Kubernetes. Writes pause for 1.2 s, and 7 transactions abort.',
  ],
  [
    'a failover with many connections on Kubernetes',
    'On Kubernetes, writes pause for 9 s, and 9 transactions abort.',
    'On Kubernetes, writes pause for 57 s, and 199 transactions abort.',
  ],
  [
    'each guarantee whose drill was measured',
    '| A | `koa-kill` | not yet |\n| B | `all-kill` | not yet |',
    '| A | `koa-kill` | 0 of 12,000 requests failed |\n| B | `all-kill` | not yet |',
  ],
] as const)
  test(`updates the quoted figure for ${what}`, () => assert.equal(withQuotes(before, ALL), after));
