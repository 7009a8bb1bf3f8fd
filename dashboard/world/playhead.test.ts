import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DashboardEvent } from '../protocol.ts';
import { Playhead } from './playhead.ts';

const FRAME = 75;

/** Creates a playhead that has played live for one second, up to time 10,000 ms. */
function live(): {
  readonly playhead: Playhead;
  readonly seen: string[];
  readonly run: (from: number, ms: number) => void;
} {
  const seen: string[] = [];
  const playhead = new Playhead((news) => seen.push(news.kind === 'step' ? news.step : news.kind));
  const run = (from: number, ms: number): void => {
    for (let passed = 0; passed < ms; passed += FRAME) {
      playhead.advance(FRAME, from + passed, () => undefined);
    }
  };
  run(9000, 1000);
  return { playhead, seen, run };
}

const step = (at: number, name: 'notice' | 'release'): DashboardEvent => ({
  kind: 'step',
  at,
  step: name,
  members: ['mysql-0'],
  text: '',
});

test("the dashboard's live view runs 250 ms behind real time, so that late updates can still arrive", () => {
  const { playhead, seen, run } = live();
  playhead.add({ kind: 'parts', at: 10_000, parts: [] });
  assert.deepEqual(seen, []);
  run(10_000, 350);
  assert.deepEqual(seen, ['parts']);
  assert.ok(playhead.at >= 10_000 && playhead.at <= 10_050);
});

test('the dashboard shows an injected fault or a load change immediately, even if playback is behind real time', () => {
  const { playhead, seen } = live();
  playhead.add({ kind: 'fault', at: 10_000, part: 'mysql-0', fault: 'kill' });
  playhead.add({ kind: 'load', at: 99_000, load: 'off' });
  assert.deepEqual(seen, ['fault', 'load']);
  assert.equal(playhead.at, 10_000);
});

test('the dashboard plays a failover in 30x slow motion, and then catches up with real time', () => {
  const { playhead, seen, run } = live();
  playhead.add({ kind: 'fault', at: 10_000, part: 'mysql-0', fault: 'kill' });
  playhead.add(step(10_024, 'notice'));
  playhead.add(step(10_180, 'release'));
  assert.ok(playhead.isSlow);
  run(10_200, 3000);
  assert.equal(Math.round(playhead.at), 10_100);
  assert.deepEqual(seen, ['fault', 'notice']);
  run(13_200, 4500);
  assert.deepEqual([playhead.isSlow, seen.at(-1)], [false, 'release']);
  run(17_700, 1000);
  assert.ok(18_700 - playhead.at < 400, 'it has caught up');
});

test('if a failover was not caused by an injected fault, slow motion starts just before the operator detected the failure', () => {
  const { playhead, run } = live();
  run(10_000, 600);
  playhead.add(step(10_100, 'notice'));
  assert.deepEqual([playhead.isSlow, playhead.at], [true, 10_075]);
});

test("the dashboard's slow-motion playback of a failover ends after 12 seconds, or when the user returns to the live view", () => {
  const { playhead, run } = live();
  playhead.add(step(10_100, 'notice'));
  run(10_100, 12_100);
  assert.equal(playhead.isSlow, false);
  playhead.add(step(30_000, 'notice'));
  playhead.toLive();
  assert.equal(playhead.isSlow, false);
});
