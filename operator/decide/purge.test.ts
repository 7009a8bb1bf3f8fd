import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { gtids, member, primary } from './fixtures.ts';
import { planPurge, type PurgeInput } from './purge.ts';

const MIB = 2 ** 20;
const upTo = (last: number): string => (last === 0 ? '' : `0:1-${last}`);
/** Files of 50 MiB, each with one transaction. */
const OLDEST = Array.from({ length: 9 }, (_, index) => ({
  name: `binlog.${index + 1}`,
  bytes: 50 * MIB,
  through: gtids(upTo(index + 1)),
}));
const DOWN = { contact: { kind: 'refused' } } as const;

/** The number of files that the primary purges from a volume of 1,000 MiB, or the kind of plan. */
function purged(freeMiB: number, input: Partial<PurgeInput> = {}): number | string {
  const plan = planPurge({
    members: [primary(0), member(1), member(2)],
    member: 'mysql-0',
    space: { size: 1000 * MIB, free: freeMiB * MIB },
    logBytes: 500 * MIB,
    oldest: OLDEST,
    archived: undefined,
    ...input,
  });
  return plan.kind === 'purge' ? plan.logs.length : plan.kind;
}

test('purges until a quarter of the volume is free', () => {
  assert.deepEqual(
    [250, 249, 110].map((free) => purged(free)),
    ['keep', 1, 3],
  );
});

test('a standby purges only what the writable site has', () => {
  // The epoch row names no member of this site.
  const members = [0, 1, 2].map((index) => member(index, { row: [1, 7] }));
  assert.deepEqual(
    [undefined, gtids(upTo(2)), gtids(upTo(9))].map((source) => purged(110, { members, source })),
    ['blocked', 2, 3],
  );
});

test('keeps binary logs that are not what fills a large disk', () => {
  assert.equal(purged(0, { space: { size: 500_000 * MIB, free: 5000 * MIB } }), 'keep');
});

test('an absent replica gives way before the archive', () => {
  const members = [primary(0), member(1), member(2, { ...DOWN, executed: '' })];
  assert.deepEqual(
    [188, 187].map((free) => purged(free, { members })),
    ['keep', 1],
  );
  assert.deepEqual(
    [125, 124].map((free) => purged(free, { archived: gtids('') })),
    ['keep', 1],
  );
});

test('when the data fills the volume, the last few files stay for whoever needs them', () => {
  const oldest = OLDEST.map((log) => ({ ...log, bytes: 10 * MIB }));
  const members = [primary(0), member(1), member(2, { executed: '0:1' })];
  assert.deepEqual(
    [30, 40, 50].map((logMiB) => purged(5, { members, oldest, logBytes: logMiB * MIB })),
    [1, 1, 2],
  );
  assert.equal(purged(5, { oldest, logBytes: 30 * MIB, archived: gtids('') }), 'keep');
});

test('keeps the only copy, errant transactions, and the logs of a member whose GTIDs were reset', () => {
  assert.equal(purged(1, { members: [primary(0), member(1, DOWN), member(2, DOWN)] }), 'blocked');
  const members = [primary(0, { executed: '0:1-2' }), member(1), member(2)];
  assert.equal(purged(1, { members, member: 'mysql-1' }), 2);
  const reset = [primary(0), member(1, { isGivenUp: true }), member(2)];
  assert.equal(purged(1, { members: reset, member: 'mysql-1' }), 'blocked');
});

test('any plan spares last copies, names what it overrules, and stops only for a reason', async () => {
  const position = fc.integer({ min: 0, max: 10 });
  const replica = fc.record({ applied: position, isUp: fc.boolean() });
  const free = fc.integer({ min: 0, max: 300 });
  const archive = fc.option(position, { nil: undefined });
  const property = fc.property(
    fc.tuple(replica, replica),
    free,
    archive,
    (replicas, freeMiB, archived) => {
      const plan = planPurge({
        members: [
          primary(0),
          ...replicas.map(({ applied, isUp }, index) =>
            member(index + 1, { executed: upTo(applied), ...(!isUp && DOWN) }),
          ),
        ],
        member: 'mysql-0',
        space: { size: 1000 * MIB, free: freeMiB * MIB },
        logBytes: 600 * MIB,
        oldest: OLDEST,
        archived: archived === undefined ? undefined : gtids(upTo(archived)),
      });
      const files = plan.kind === 'purge' ? plan.logs.length : 0;
      const copied = Math.max(0, ...replicas.map(({ applied, isUp }) => (isUp ? applied : 0)));
      const neededMiB = (file: number): number => {
        if (file > (archived ?? 10)) return 125;
        return replicas.some(({ applied }) => applied < file) ? 187.5 : 250;
      };
      assert.ok(files <= copied);
      assert.ok(files === copied || freeMiB + 50 * files >= neededMiB(files + 1));
      if (plan.kind !== 'purge') return;
      assert.ok(freeMiB + 50 * (files - 1) < neededMiB(files));
      assert.equal(plan.outrunsArchive, files > (archived ?? 10));
      assert.equal(plan.abandoned.length, replicas.filter(({ applied }) => applied < files).length);
    },
  );
  await fc.assert(property, { numRuns: 1000 });
});
