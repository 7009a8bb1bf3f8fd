import assert from 'node:assert/strict';
import { test } from 'node:test';
import { next, type Observed } from './next.ts';

const [ABSENT, STARTED, READY] = [
  { state: 'absent' },
  { state: 'started' },
  { state: 'prepared' },
] as const;
const failing = (failingMs: number, isRunning = false) => ({
  ...READY,
  backup: { problem: 'disk full', failingMs, isRunning },
});
const web = { name: 'web-0', kind: 'web', state: 'backing-off' };

const CASES: readonly (readonly [Partial<Observed>, RegExp])[] = [
  [{ shards: [STARTED, ABSENT] }, /^prepare .* shard 0/],
  [{ shards: [READY, ABSENT] }, /^start .* shard 1/],
  [{ shards: [READY, { ...STARTED, pending: 'no primary' }] }, /^wait no primary/],
  [{ shards: [READY, STARTED] }, /^prepare .* shard 1/],
  [{ shards: [READY, failing(1000)], isPublished: false }, /^wait .* backup of shard 1/],
  [{ shards: [READY, failing(31_000)] }, /^failed .*disk full.* scale shards=2/],
  [{ shards: [READY, failing(31_000, true)] }, /^wait .*disk full/],
  [{ isPublished: false }, /^publish/],
  [{ outdated: [web] }, /^wait the operator is not responding/],
  [{ outdated: [web], health: { operator: null, processes: [web] } }, /^restart .* web-0/],
  [{ rollout: 'an old pod runs' }, /^wait an old pod runs/],
  [{}, /^join/],
  [{ isJoined: true }, /^done/],
];

for (const [observed, expected] of CASES)
  test(`while a second shard is added, the reconciler's next step matches ${expected}`, () => {
    const base = { isJoined: false, shards: [READY, READY], isPublished: true, outdated: [] };
    const { kind, reason } = next({ kind: 'shards', count: 2 }, { ...base, ...observed });
    assert.match(`${kind} ${reason}`, expected);
  });
