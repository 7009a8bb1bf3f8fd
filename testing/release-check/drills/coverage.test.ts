import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../../common/paths.ts';
import { kindsFor } from '../../../drills/chaos/kinds.ts';
import { schedule } from '../../../drills/chaos/schedule.ts';
import { NO_FAULT } from '../../../drills/faults/no-fault.ts';
import { CLUSTER_SCENARIOS } from '../../../drills/kubernetes/scenarios.ts';
import { RECEIVED_SCENARIOS } from '../../../drills/received-scenarios.ts';
import { SCENARIOS } from '../../../drills/scenarios.ts';
import { ROWS } from '../rows.ts';
import { BY_CHAOS, BY_DRILL, BY_TEST } from './covered.ts';
import { classOf, pairsOf } from './factors.ts';
import { DRILLS, localScenarioOf, scenarioOf, variantOf, type Variant } from './selection.ts';

/** All drills but the baseline, which every benchmark runs. */
const ALL = [
  ...SCENARIOS.map(({ name }) => `local/drill/${name}`),
  ...RECEIVED_SCENARIOS.map(({ name }) => `local/drill/received/${name}`),
  ...CLUSTER_SCENARIOS.map(({ name }) => `cluster/drill/${name}`),
]
  .map(variantOf)
  .filter(({ drill }) => drill !== NO_FAULT.name);

/** Production conditions exist only locally, and are paired with these faults and targets. */
const IN_PRODUCTION = ALL.filter(({ place, drill }) =>
  /^local,(kill|freeze|network|switchover|disk|damaged data),(primary|replica|gateway)$/.test(
    [place, ...classOf(drill)].join(),
  ),
).map((one): Variant => ({ ...one, kind: 'production' }));

const RUN = [...DRILLS, ...Object.keys({ ...BY_CHAOS, ...BY_TEST }).map(variantOf)];

const missingFrom = (run: readonly Variant[]): readonly string[] => [
  ...new Set([...ALL, ...IN_PRODUCTION].flatMap(pairsOf)).difference(new Set(run.flatMap(pairsOf))),
];

test('the drills that run cover each pair of factors', () => {
  assert.deepEqual(missingFrom(RUN), []);
  assert.deepEqual(missingFrom(RUN.filter(({ drill }) => drill !== 'clock-ahead')), [
    'clock + primary',
    'clock + received',
  ]);
});

test('exactly the drills that do not run on their platform name a substitute', () => {
  const rest = ALL.filter((a) => !RUN.some((b) => a.drill === b.drill && a.place === b.place));
  assert.deepEqual(rest.map(({ name }) => name).sort(), Object.keys(BY_DRILL).sort());
});

test('each substitute runs, and has the same fault and target', () => {
  for (const [name, by] of Object.entries(BY_DRILL)) {
    const substitute = RUN.find((one) => one.name === by) ?? assert.fail(`${by} does not run`);
    assert.deepEqual(classOf(substitute.drill), classOf(variantOf(name).drill), name);
  }
});

test('chaos schedules the faults of the drills that it replaces, and allows no more failures', () => {
  const { args } = ROWS.find(({ name }) => name === 'local/chaos/api') ?? assert.fail();
  assert.deepEqual(args, ['chaos', '--rounds=21', '--seed=1']);
  const kinds = kindsFor(false, { cuts: true, diskFaults: true }, () => NO_FAULT.fault);
  const rounds = schedule(1, kinds).take(21).toArray();
  for (const [name, fault] of Object.entries(BY_CHAOS)) {
    const { failures } = localScenarioOf(variantOf(name)).bounds;
    assert.equal(rounds.find((round) => round.name === fault)?.failures, failures, name);
  }
});

test('each test file names the drill that it replaces', () => {
  for (const [name, file] of Object.entries(BY_TEST))
    assert.ok(readFileSync(join(ROOT, file), 'utf8').includes(`'${variantOf(name).drill}'`), name);
});

test('each row names a drill, and each benchmark has a limit', () => {
  for (const row of DRILLS) {
    const { bounds } =
      row.place === 'local' ? localScenarioOf(row) : scenarioOf(row, CLUSTER_SCENARIOS);
    if (row.kind === 'benchmark') assert.notEqual(bounds.longestWriteGapMs, undefined, row.name);
  }
});
