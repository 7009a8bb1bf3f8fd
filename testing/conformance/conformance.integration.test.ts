import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { compareSequence, type Sequence } from './sequence.ts';

/** Fixed seeds keep this test reproducible. Use `npm run conformance` to try new seeds. */
const SEQUENCES: readonly (readonly [Sequence, what: string])[] = [
  [
    { states: 'bad', seed: 3, count: 10 },
    'repeated fencing keeps the relay log of a member whose applier has failed',
  ],
  [
    { states: 'bad', seed: 4, count: 10 },
    'a wiped old primary replicates its own earlier writes from another member',
  ],
  ...[1, 2, 3, 4].map((seed) => [{ states: 'good', seed, count: 20 }, 'random commands'] as const),
];

// The sequences run concurrently because they spend most of their time waiting.
suite(
  'three real members and the model have the same state after each command',
  { concurrency: 3 },
  () => {
    for (const [sequence, what] of SEQUENCES) {
      const { states, seed } = sequence;
      test(
        `simulated members match real MySQL (${states} states, seed ${seed}): ${what}`,
        { timeout: 170_000 },
        async () => {
          const { lines, difference } = await compareSequence(sequence);
          assert.equal(difference, undefined, `${lines.join('\n')}\n${difference}`);
        },
      );
    }
  },
);
