import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { ObservedRow } from './file-format.ts';
import {
  create,
  kindsIn,
  read,
  remove,
  replace,
  wrongIn,
  type Span,
  type Exchange,
} from './testing.ts';

const RUNS = { numRuns: 300 };

/** A request that takes effect atomically, with the timing that its client observes. */
interface Step {
  readonly kind: 'read' | 'replace' | 'delete';
  /** The request is sent `beforeMs` before it takes effect, and returns `afterMs` afterward. */
  readonly beforeMs: number;
  readonly afterMs: number;
  readonly hasResponse: boolean;
}

const step: fc.Arbitrary<Step> = fc.record({
  kind: fc.constantFrom('read', 'read', 'replace', 'replace', 'replace', 'delete'),
  beforeMs: fc.integer({ min: 1, max: 30 }),
  afterMs: fc.integer({ min: 1, max: 30 }),
  hasResponse: fc.boolean(),
});

/** Builds a linearizable history of one row, in which the steps take effect 10 ms apart. */
function seenOf(steps: readonly Step[]): {
  operations: readonly Exchange[];
  final: readonly ObservedRow[];
} {
  let state: number | 'deleted' = 1;
  const operations = [create([0, 5], [7, 'a', 1])];
  for (const [index, { kind, beforeMs, afterMs, hasResponse }] of steps.entries()) {
    const atMs = 50 + index * 10;
    const responded: Span = [atMs - beforeMs, atMs + afterMs];
    const span: Span = hasResponse ? responded : [atMs - beforeMs, null];
    const exists = typeof state === 'number';
    const response = exists || !hasResponse ? {} : ({ type: 'fail', status: 404 } as const);
    if (kind === 'read')
      operations.push(read(responded, [7, 'a', typeof state === 'number' ? state : null]));
    if (kind === 'replace') operations.push(replace(span, [7, 'a', index + 2], response));
    if (kind === 'delete') operations.push(remove(span, 7, response));
    if (kind === 'replace' && exists) state = index + 2;
    if (kind === 'delete') state = 'deleted';
  }
  return { operations, final: typeof state === 'number' ? [[7, 'a', state]] : [] };
}

/**
 * Removes the deletes from the steps, and gives every request a response. A delete or a request
 * with an unknown outcome could make the anomaly that a test injects look like valid behavior.
 */
const certain = (steps: readonly Step[]): readonly Step[] =>
  steps.filter(({ kind }) => kind !== 'delete').map((one) => ({ ...one, hasResponse: true }));

test('the history checker finds no violation in any linearizable history of a row', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 25 }), (steps) => {
      const { operations, final } = seenOf(steps);
      assert.deepEqual(wrongIn(operations, final), []);
    }),
    RUNS,
  );
});

test("the history checker always detects the loss of a row's last acknowledged write", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 15 }), (steps) => {
      const { operations, final } = seenOf(certain(steps));
      const last = replace([900, 910], [7, 'a', 999]);
      assert.ok(kindsIn([...operations, last], final).includes('lost'));
    }),
    RUNS,
  );
});

test('the history checker always detects a read that misses an acknowledged write', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 15 }), (steps) => {
      const { operations, final } = seenOf(certain(steps));
      const later = [
        replace([900, 910], [7, 'a', 999]),
        read([920, 930], [7, 'a', final[0]?.[2] ?? null]),
      ];
      assert.deepEqual(kindsIn([...operations, ...later], [[7, 'a', 999]]), [
        'not linearizable',
        'stale',
      ]);
    }),
    RUNS,
  );
});
