import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Tier } from '../../../common/config/sections/counts.ts';
import { next, refusedSettings, type Progress } from './next.ts';
import { surplusOf, whyNotEdges, whyNotSentinels } from './placement.ts';
import type { ObservedTier, Replica } from './tiers.ts';

const refusal = { reason: 'No node has room.', code: 'OPERATION_REFUSED' } as const;

/**
 * Builds one replica per character: a letter is a ready replica on that node, `?` is starting, `!`
 * has failed.
 */
const replicasOn = (nodes: string): Replica[] =>
  nodes
    .split('')
    .map((node, at) =>
      /\w/.test(node)
        ? { name: `r${at}`, state: 'ready', node }
        : { name: `r${at}`, state: 'starting', failure: node === '!' ? refusal : undefined },
    );

type Case = [
  Tier,
  before: number,
  wanted: number,
  nodes: string,
  RegExp,
  Partial<ObservedTier & Progress & { isSetting: true }>?,
];

const CASES: Readonly<Record<string, Case>> = {
  'adds half as many web replicas': ['web', 2, 8, 'abca', /^set .* to 6/],
  'respects the surge limit': ['web', 2, 8, 'abca', /^set .* to 5/, { maxSurge: 1 }],
  'applies a setting at once': ['web', 2, 8, 'ab', /^set .* to 8/, { isSetting: true }],
  'grows from zero': ['web', 0, 2, '', /^set .* to 1/],
  'waits for each step': ['web', 2, 8, 'ab?', /^wait .* 2 of 3/],
  'removes web replicas at once': ['web', 5, 2, 'abc!!', /^set .* to 2/],
  'routes once all are ready': ['web', 2, 3, 'abc', /^route/],
  'waits for the drain': ['web', 3, 2, 'abc', /^wait .* draining 1/, { count: 2, routed: 2 }],
  'finishes after the drain': ['web', 3, 2, 'ab', /^finish/, { routed: 2 }],
  'repeats an interrupted change': ['web', 2, 3, 'ab', /^set .* to 3/, { expected: [2, 3] }],
  'yields to an autoscaler': ['web', 2, 3, 'ab', /^failed .* set it to 2/, { expected: [3] }],
  'refuses a replica that fails': ['web', 2, 3, 'ab!', /^refuse .* No node has room.* stays 2/],
  'then restores the count': ['web', 2, 8, 'abc!', /^set .* to 2/, { refusal }],
  'keeps the only working server': ['redis', 3, 2, '??c', /^wait .* r0 remains/],
  'removes a minority of Sentinels': ['sentinel', 9, 3, 'abcabcabc', /^set .* to 5/],
  'waits for their reset': ['sentinel', 9, 3, 'abcab', /^wait/, { routed: 5, pending: 'reset' }],
  'waits for an earlier reset': ['sentinel', 5, 3, 'abcab', /^wait/, { pending: 'reset' }],
  'then removes the rest': ['sentinel', 9, 3, 'abcab', /^set .* to 3/, { routed: 5 }],
  'refuses to shrink to 4 on 3 nodes': [
    'sentinel',
    5,
    4,
    'abcab',
    /^refuse .* on 3 nodes.* stays 5/,
  ],
  'refuses to grow to 4 on 3 nodes': ['sentinel', 3, 4, 'abca', /^refuse .* stays 3/],
  'restores Sentinels in steps': ['sentinel', 3, 9, 'abcabcab!', /^set .* to 5/, { refusal }],
  'with a reset in between': ['sentinel', 3, 9, 'abcab', /^route/, { refusal }],
  'accepts 4 on 4 nodes': ['sentinel', 3, 4, 'abcd', /^route/],
  'refuses two nginx on a node': ['edge', 2, 3, 'aba', /^refuse .* has 2/, { isPerNode: true }],
  'accepts them behind a load balancer': ['edge', 2, 3, 'aba', /^route/],
};

for (const [title, [tier, before, wanted, nodes, expected, more]] of Object.entries(CASES))
  test(title, () => {
    const isOrdered = tier === 'redis' || tier === 'sentinel';
    const current = { count: nodes.length, replicas: replicasOn(nodes), isOrdered, ...more };
    const checkpoint = { [tier]: { before, expected: [current.count], ...more } };
    const step = next(
      { kind: 'scale', counts: { [tier]: wanted }, ...more },
      { checkpoint, current },
    );
    const why = step.kind === 'refuse' ? step.progress.refusal?.reason : '';
    assert.match(`${step.kind} ${step.reason} ${why}`, expected);
  });

test('if the requested nginx count is rejected, the scale operation still applies the requested web count, and then fails', () => {
  const checkpoint = { edge: { before: 2, expected: [2], refusal, isFinished: true } };
  const current = { count: 2, replicas: [], isOrdered: false };
  const decide = (counts: object) => next({ kind: 'scale', counts }, { checkpoint, current });
  assert.equal(decide({ edge: 3, web: 3 }).reason, 'web: scaling from 2 to 3');
  assert.deepEqual(decide({ edge: 3 }), { kind: 'failed', ...refusal });
  const request = { kind: 'scale', counts: { edge: 3, web: 3 }, isSetting: true };
  assert.deepEqual(refusedSettings({ request, checkpoint }), { edge: 3 });
});

test('scaling down keeps ready replicas on different nodes', () => {
  assert.deepEqual(surplusOf(replicasOn('c?aab'), 2), ['r0', 'r3', 'r1']);
  assert.deepEqual(surplusOf(replicasOn('c?aab'), 3), ['r3', 'r1']);
});

test('rejects scaling if one node failure would leave the Sentinels without a majority, or if too few nodes are labeled to run nginx', () => {
  assert.deepEqual(
    [3, 4, 5, 6, 7, 8, 9].filter((count) => whyNotSentinels(count, 3)),
    [4],
  );
  assert.equal(whyNotSentinels(5, 1), undefined);
  assert.match(whyNotEdges(3, 2, ['c']) ?? '', /kubectl label node c holdfast\/edge=yes,/);
  assert.match(whyNotEdges(4, 2, ['c']) ?? '', /Add and label more nodes/);
});
