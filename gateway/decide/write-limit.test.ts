import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriteLimit } from './write-limit.ts';

interface Scenario {
  /** The rows per second that the clients of each gateway try to write. */
  readonly demands: readonly number[];
  /** The rows per second that the fastest replica can apply at a given time. */
  readonly speed?: (second: number) => number;
  readonly isKnown?: (second: number) => boolean;
}

/**
 * Simulates two minutes in which several gateways write to one primary, and one replica applies
 * their writes. The target replication lag is 2 s.
 */
function simulate({ demands, speed = () => 50_000, isKnown = () => true }: Scenario) {
  const gateways = demands.map((demand) => ({ demand, cost: 0, limit: new WriteLimit() }));
  let received = 1;
  let applied = 1;
  return Array.from({ length: 480 }, (_, poll) => {
    const second = poll / 4;
    const rates = gateways.map((gateway) => {
      // Write nothing before the first poll of the replicas, so that this poll sees no backlog. The
      // same holds for a real gateway, which starts polling at its first commit.
      const rate = poll === 0 ? 0 : Math.min(gateway.demand, gateway.limit.value ?? Infinity);
      gateway.cost += rate / 4;
      received += rate / 4;
      return rate;
    });
    applied = Math.min(received, applied + speed(second) / 4);
    const positions = isKnown(second) ? { received, applied } : undefined;
    for (const { limit, cost } of gateways)
      limit.update({ at: second * 1000, cost, positions }, 2000);
    const isLimited = gateways.some(({ limit }) => limit.value !== undefined);
    return { second, rates, isLimited, backlog: received - applied };
  });
}

const between = (from: number, to: number, scenario: Scenario) =>
  simulate(scenario).filter(({ second }) => second >= from && second < to);

test('sets no write limit while a replica keeps up with the primary', () => {
  assert.ok(simulate({ demands: [49_000] }).every(({ isLimited }) => !isLimited));
});

for (const demands of [
  [60_000],
  [500_000],
  [100_000, 100_000, 20_000],
  Array<number>(8).fill(20_000),
])
  test(`keeps the replica busy and its lag within the target when gateways try to write ${demands.join(', ')} rows per second`, () => {
    for (const { backlog } of between(30, 120, { demands }))
      assert.ok(backlog > 25_000 && backlog < 75_000, String(backlog));
  });

test('does not throttle a gateway with few writes while another gateway overloads the replicas', () => {
  assert.ok(between(1, 120, { demands: [500_000, 400] }).every(({ rates }) => rates[1] === 400));
});

test('sets no write limit while a replica applies long DDL, and lets writes continue while the replica catches up', () => {
  const scenario = {
    demands: [40_000],
    speed: (second: number) => (second > 10 && second < 40 ? 0 : 50_000),
  };
  assert.ok(between(0, 40, scenario).every(({ isLimited }) => !isLimited));
  assert.ok(between(42, 70, scenario).every(({ rates }) => Math.round(rates[0] ?? 0) === 25_500));
  assert.ok(between(110, 120, scenario).every(({ isLimited }) => !isLimited));
});

for (const [what, change] of Object.entries<Partial<Scenario>>({
  'the appliers stop': { speed: (second) => (second < 30 ? 50_000 : 0) },
  'the lag is unknown': { isKnown: (second) => second < 30 },
  'the replica gets faster': { speed: (second) => (second < 30 ? 50_000 : 200_000) },
}))
  test(`stops throttling writes when ${what}`, () => {
    const scenario = { demands: [100_000], ...change };
    assert.ok(between(10, 30, scenario).every(({ isLimited }) => isLimited));
    assert.ok(between(36, 120, scenario).every(({ isLimited }) => !isLimited));
  });
