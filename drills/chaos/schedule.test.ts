import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../random.ts';
import { randomDuration, LOCAL_KINDS, schedule } from './schedule.ts';

const turns = (seed: number, count: number) =>
  schedule(seed, LOCAL_KINDS)
    .take(count)
    .map(({ number, name, pauseMs, failures }) => ({ number, name, pauseMs, failures }))
    .toArray();

test('the same seed gives the same faults, and a different seed gives different faults', () => {
  assert.deepEqual(turns(7, 50), turns(7, 50));
  assert.notDeepEqual(turns(7, 50), turns(8, 50));
  assert.deepEqual(
    turns(7, 3).map(({ number }) => number),
    [1, 2, 3],
  );
});

test('the chaos drill eventually kills and freezes every kind of process, and tolerates failed requests only during nginx faults', () => {
  const all = turns(1, 2000);
  for (const name of [
    'mysql-0',
    'mysql-2',
    'redis-0',
    'sentinel-2',
    'web-1',
    'nginx-0',
    'operator',
  ]) {
    assert.ok(
      all.some((turn) => turn.name === `kill ${name}`),
      `kill ${name}`,
    );
    assert.ok(
      all.some((turn) => turn.name.startsWith(`freeze ${name} for `)),
      `freeze ${name}`,
    );
  }
  assert.ok(all.every(({ name, failures }) => (failures === 'none') !== name.includes('nginx')));
  assert.ok(all.every(({ pauseMs }) => pauseMs >= 100 && pauseMs <= 3000));
});

test("the chaos drill's random durations are uniformly distributed on a logarithmic scale", () => {
  const random = new Random(3);
  const times = Array.from({ length: 3000 }, () => randomDuration(random, 100, 10_000));
  assert.ok(times.every((ms) => ms >= 100 && ms <= 10_000));
  const short = times.filter((ms) => ms < 1000).length;
  assert.ok(short > 1400 && short < 1600, `${short} of 3000 below a second`);
});
