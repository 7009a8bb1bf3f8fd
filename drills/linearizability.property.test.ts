import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { firstUnexplained, type Model } from './linearizability.ts';

/** An operation of an arbitrary register with three values. */
interface Call {
  readonly startMs: number;
  readonly endMs: number;
  readonly isRequired: boolean;
  /** The next value for each current one, or undefined where the response is impossible. */
  readonly next: readonly (number | undefined)[];
}

const MODEL: Model<number, Call> = {
  initial: 0,
  apply: (value, { next }) => next[value],
  settledAt: ({ endMs }) => endMs,
  isRequired: ({ isRequired }) => isRequired,
};

/** Tries every order of the operations, with and without each optional one. */
function hasOrder(value: number, left: readonly Call[]): boolean {
  if (!left.some(({ isRequired }) => isRequired)) return true;
  return left.some((first, index) => {
    if (left.some(({ endMs }) => endMs < first.startMs)) return false;
    const outcomes = first.isRequired ? [first.next[value]] : [first.next[value], value];
    return outcomes.some(
      (after) => after !== undefined && hasOrder(after, left.toSpliced(index, 1)),
    );
  });
}

const call: fc.Arbitrary<Call> = fc
  .tuple(
    fc.nat(20),
    fc.nat(12),
    fc.constantFrom('required', 'required', 'required', 'optional', 'unknown'),
    fc.array(fc.constantFrom(undefined, undefined, 0, 1, 2), { minLength: 3, maxLength: 3 }),
  )
  .map(([startMs, ms, kind, next]) => ({
    startMs,
    endMs: kind === 'unknown' ? Infinity : startMs + ms,
    isRequired: kind === 'required',
    next,
  }));

test('the linearizability search agrees with brute force', async () => {
  const counts = { explained: 0, unexplained: 0 };
  await fc.assert(
    fc.property(fc.array(call, { minLength: 1, maxLength: 7 }), (calls) => {
      const isExplained = firstUnexplained(calls, MODEL) === undefined;
      counts[isExplained ? 'explained' : 'unexplained'] += 1;
      assert.equal(isExplained, hasOrder(0, calls));
    }),
    { numRuns: 3000 },
  );
  assert.ok(counts.explained > 100 && counts.unexplained > 100, JSON.stringify(counts));
});

test('the linearizability search returns undecided when it reaches its limit', () => {
  const write = { startMs: 0, endMs: 1, isRequired: true, next: [1, 1, 1] };
  const writes = Array.from({ length: 30 }, () => ({ ...write }));
  assert.equal(firstUnexplained(writes, MODEL), 'undecided');
});
