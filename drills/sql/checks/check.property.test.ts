import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Random } from '../../random.ts';
import {
  correctHistory,
  corrupted,
  historyOf,
  operation,
  WORKLOADS,
} from '../testing/histories.ts';
import { hasSerialOrder } from '../testing/model.ts';
import { checkHistory } from './check.ts';

function forSeeds(numRuns: number, check: (random: Random) => void): Promise<void> {
  return fc.assert(
    fc.property(fc.noShrink(fc.noBias(fc.nat())), (seed) => check(new Random(seed))),
    { numRuns },
  );
}

for (const workload of WORKLOADS) {
  test(`a correct history of ${workload} has no finding`, async () => {
    await forSeeds(100, (random) => {
      assert.deepEqual(
        checkHistory(historyOf(correctHistory(random, workload, random.whole(0, 200)))),
        [],
      );
    });
  });
}

for (const workload of ['registers', 'lists'] as const) {
  test(`the verdict on ${workload} equals that of trying every order`, async () => {
    const verdicts = new Set<boolean>();
    await forSeeds(2000, (random) => {
      const operations = corrupted(random, correctHistory(random, workload, random.whole(2, 7)));
      const isCorrect = hasSerialOrder(operations);
      verdicts.add(isCorrect);
      assert.equal(checkHistory(historyOf(operations)).length === 0, isCorrect);
    });
    assert.equal(verdicts.size, 2);
  });
}

test('a stale read after any history is reduced to the read and two writes', async () => {
  await forSeeds(50, (random) => {
    const conflict = [
      operation(9000, 9001, { type: 'write', key: 1, value: 9000 }),
      operation(9002, 9003, { type: 'write', key: 1, value: 9002 }),
      operation(9006, 9007, { type: 'read', key: 1, forUpdate: false, value: 9000 }),
    ];
    const bystander = operation(9004, 9005, {
      type: 'read',
      key: 1,
      forUpdate: false,
      value: 9002,
    });
    const all = [
      ...correctHistory(random, 'registers', 100),
      ...conflict.toSpliced(2, 0, bystander),
    ];
    assert.deepEqual(
      checkHistory(historyOf(all)).map(({ operations }) => operations),
      [conflict],
    );
  });
});
