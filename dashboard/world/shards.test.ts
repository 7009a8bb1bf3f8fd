import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DashboardEvent } from '../protocol.ts';
import { part } from '../testing/part.ts';
import { Playhead } from './playhead.ts';
import { healthOf, Shards } from './shards.ts';
import { headlineOf } from './words.ts';

const CLUSTER = [part('mysql-0', 'primary'), part('mysql-1', 'replica'), part('operator')];
const OPERATOR = { kind: 'operator', at: 0, epoch: 1, primary: 'mysql-0', reason: '' } as const;
const HELLO: DashboardEvent = {
  kind: 'hello',
  at: 0,
  where: 'machine',
  faults: ['cut'],
  hint: '',
  log: [],
};
const kill = (name: string, shard = 0, at = 1): DashboardEvent => ({
  kind: 'fault',
  at,
  part: name,
  fault: 'kill',
  shard,
});

function after(...news: readonly DashboardEvent[]): Shards {
  const shards = new Shards();
  const start: readonly DashboardEvent[] = [
    HELLO,
    { kind: 'parts', at: 0, parts: [...CLUSTER, part('web-0')] },
    OPERATOR,
    { kind: 'faults', at: 0, shard: 1, faults: ['kill'], hint: 'No links.' },
    { kind: 'parts', at: 0, shard: 1, parts: CLUSTER },
    { ...OPERATOR, shard: 1 },
  ];
  for (const one of [...start, ...news]) shards.apply(one);
  return shards;
}

const healths = (...news: readonly DashboardEvent[]): string =>
  after(...news)
    .view.shards.map(healthOf)
    .join(', ');

function titleOn(shards: Shards, selected: number): string {
  shards.selected = selected;
  return headlineOf(shards.view, { at: 9, isSlow: false, deafSince: null }).title;
}

test('a fault in one shard does not change the health that the dashboard shows for another shard', () => {
  assert.equal(healths(kill('web-0')), 'healthy, healthy');
  assert.equal(healths(kill('mysql-1')), 'degraded, healthy');
  assert.equal(healths(kill('operator', 1)), 'healthy, degraded');
  assert.equal(healths(kill('mysql-0', 1)), 'healthy, failing over');
});

test("a new shard without a primary is shown as 'starting' until its first election, and as 'no primary' afterward", () => {
  const parts: DashboardEvent = {
    kind: 'parts',
    at: 1,
    shard: 2,
    parts: [part('mysql-0', '', 'starting')],
  };
  assert.equal(healths({ kind: 'shards', at: 1, count: 3 }), 'healthy, healthy, unknown');
  assert.equal(healths(parts), 'healthy, healthy, starting');
  assert.equal(healths(parts, { ...OPERATOR, shard: 2 }), 'healthy, healthy, no primary');
});

test('the headline reports a failed shard regardless of which shard is selected', () => {
  const shards = after(kill('mysql-0', 1));
  assert.equal(titleOn(shards, 0), 'Shard 1: failing over.');
  assert.equal(titleOn(shards, 1), 'Shard 1: mysql-0 is dead. Its writes wait.');
});

test("the dashboard's view of one shard shows faults in components that all shards share, but not faults in other shards", () => {
  assert.match(titleOn(after(kill('mysql-1')), 1), /Go on, break it/);
  assert.match(titleOn(after(kill('mysql-1', 1), kill('web-0', 0, 2)), 1), /^web-0 was killed/);
});

test('after the dashboard reconnects, each shard still has its own list of faults that the user can inject', () => {
  const shards = after(HELLO);
  shards.selected = 1;
  const offered = ['mysql-0', 'web-0'].map((name) => shards.view.homeOf(name).faults);
  assert.deepEqual(offered, [['kill'], ['cut']]);
});

test('the dashboard plays a failover in slow motion only if the failover is in the selected shard', () => {
  const playhead = new Playhead(() => undefined);
  const notice: DashboardEvent = {
    kind: 'step',
    at: 1,
    shard: 1,
    step: 'notice',
    members: [],
    text: '',
  };
  playhead.add(notice, 0);
  assert.equal(playhead.isSlow, false);
  playhead.add(notice, 1);
  assert.equal(playhead.isSlow, true);
});
