import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../random.ts';
import { workingGateways } from './available-gateways.ts';
import { describePart, type GeneratedFault, type Part, type Role } from './fault-parts.ts';
import { generateFault, type Abilities } from './generate.ts';

const ALL: Abilities = { cuts: true, diskFaults: true };

function faultsOf(seed: number, abilities = ALL): readonly GeneratedFault[] {
  const random = new Random(seed);
  return Array.from({ length: 2000 }, () => generateFault(random, abilities));
}

const kindsIn = (faults: readonly GeneratedFault[]): string =>
  [...new Set(faults.flatMap(({ parts }) => parts.map(({ kind }) => kind)))].sort().join(', ');

test('the seed determines the generated faults', () => {
  assert.deepEqual(faultsOf(1), faultsOf(1));
  assert.notDeepEqual(faultsOf(1), faultsOf(2));
});

test('generates every kind of part that the machine can inject', () => {
  assert.equal(
    kindsIn(faultsOf(1)),
    'cut, disk error, disk hang, kill, pause, re-seed, slow disk, switchover',
  );
  assert.equal(
    kindsIn(faultsOf(1, { cuts: false, diskFaults: false })),
    'kill, pause, re-seed, switchover',
  );
});

test('no fault can destroy the data of two members', () => {
  for (const { parts } of faultsOf(1)) {
    const atRisk = parts.flatMap((part) =>
      part.kind === 'disk error' || part.kind === 're-seed' ? part.victims : [],
    );
    assert.ok(atRisk.length <= 1, JSON.stringify(parts));
  }
});

const cut = (...victims: readonly Role[]): Part => ({ kind: 'cut', victims, direction: 'inbound' });
const pause = (...victims: readonly Role[]): Part => ({ kind: 'pause', victims });
const slow = (delayMs: number): Part => ({
  kind: 'slow disk',
  victims: ['primary'],
  rule: { delayMs },
});
const BOTH = ['gateway-0', 'gateway-1'];

const CASES: readonly (readonly [parts: readonly Part[], working: readonly string[]])[] = [
  [[cut('primary', 'primary-sync', 'gateway-0')], ['gateway-1']],
  [[cut('primary', 'primary-sync', 'gateway-0', 'operator')], []],
  [[cut('replica-a', 'replica-b', 'gateway-0', 'operator')], ['gateway-0']],
  [[cut('replica-a', 'gateway-1', 'operator')], ['gateway-0']],
  [[pause('replica-a-sync', 'replica-b-sync')], BOTH],
  [[pause('replica-a-sync', 'replica-b-sync', 'operator')], []],
  [[{ kind: 'switchover' }, pause('operator')], []],
  [[cut('primary'), cut('replica-a')], []],
  [[{ kind: 're-seed', victims: ['replica-a'] }, pause('primary')], []],
  [[{ kind: 'disk hang', victims: ['primary'], rule: {} }, { kind: 'switchover' }], BOTH],
  [[slow(50)], BOTH],
  [[slow(900)], []],
];

for (const [parts, working] of CASES) {
  const fault = parts.map((part) => describePart(part)).join(', ');
  test(`${fault}: writes must resume on ${working.join(' and ') || 'no gateway'}`, () => {
    assert.deepEqual(workingGateways(parts), working);
  });
}
