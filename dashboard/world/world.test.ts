import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Fault, DashboardEvent, Step } from '../protocol.ts';
import { part } from '../testing/part.ts';
import { backupText, headlineOf } from './words.ts';
import { World } from './world.ts';

const HELLO: DashboardEvent = {
  kind: 'hello',
  at: 0,
  where: 'machine',
  faults: ['kill', 'freeze'],
  hint: '',
  log: [],
};
const START: DashboardEvent = {
  kind: 'parts',
  at: 0,
  parts: [
    part('mysql-0', 'primary'),
    part('mysql-1', 'replica'),
    part('mysql-2', 'replica'),
    part('redis-0', 'master'),
    part('web-0', ''),
  ],
};
const KILL: DashboardEvent = { kind: 'fault', at: 1000, part: 'mysql-0', fault: 'kill' };
const step = (at: number, name: Step, ...members: readonly string[]): DashboardEvent => ({
  kind: 'step',
  at,
  step: name,
  members,
  text: `${name}.`,
});

const after = (...news: readonly DashboardEvent[]): World => {
  const world = new World();
  for (const one of [HELLO, START, ...news]) world.apply(one);
  return world;
};
const statesIn = (world: World): string =>
  world
    .names('mysql')
    .map((name) => {
      const { state, role } = world.parts.get(name) ?? {};
      return `${state} ${role}`.trim();
    })
    .join(', ');
const titleOf = (world: World, at = 2000): string =>
  headlineOf(world, { at, isSlow: false, deafSince: null }).title;
const broken = (part: string, fault: Fault): World => after({ kind: 'fault', at: 1, part, fault });

test('each failover step updates the state of the members involved', () => {
  const steps = [
    KILL,
    step(1020, 'notice', 'mysql-0'),
    step(1060, 'fence', 'mysql-1', 'mysql-2'),
    step(1090, 'elect', 'mysql-2'),
    step(1130, 'promote', 'mysql-2'),
    step(1178, 'release', 'mysql-2'),
  ];
  assert.equal(statesIn(after(...steps.slice(0, 2))), 'dead, up replica, up replica');
  assert.equal(statesIn(after(...steps.slice(0, 3))), 'dead, fenced, fenced');
  assert.equal(statesIn(after(...steps.slice(0, 5))), 'dead, fenced, promoting');
  const world = after(...steps);
  assert.equal(statesIn(world), 'dead, up replica, up primary');
  const times = { notice: 20, fence: 60, elect: 90, promote: 130, release: 178 };
  assert.deepEqual(world.failover?.times, times);
  assert.equal(titleOf(world), 'mysql-2 took over after 178\u00a0ms.');
});

test('the dashboard shows a failover even if the fault was not injected from the dashboard', () => {
  const world = after(step(5000, 'notice', 'mysql-0'));
  assert.equal(titleOf(world, 5100), 'mysql-0 is gone. Writes wait, reads continue.');
});

const FREEZE: DashboardEvent = { kind: 'fault', at: 1000, part: 'mysql-0', fault: 'freeze' };
const serves = (name: string): DashboardEvent => ({
  kind: 'parts',
  at: 1900,
  parts: [part(name, 'primary')],
});

test('the dashboard stops showing a failover if a frozen primary resumes before the operator notices the freeze', () => {
  assert.equal(titleOf(after(FREEZE, serves('mysql-0'))), 'mysql-0 was frozen.');
  const tooLate = after(FREEZE, step(1800, 'notice', 'mysql-0'), serves('mysql-0'));
  assert.equal(titleOf(tooLate), 'mysql-0 is frozen. Writes wait, reads continue.');
});

test('the dashboard shows a failover as finished once a new primary appears, even if the last progress update was missed', () => {
  const world = after(FREEZE, step(1800, 'notice', 'mysql-0'), HELLO);
  assert.equal(titleOf(world), 'mysql-0 is frozen. Writes wait, reads continue.');
  world.apply(serves('mysql-2'));
  assert.equal(titleOf(world), 'mysql-0 was frozen.');
});

test("a fault in Koa or Redis appears in the dashboard's headline, and is not shown as a MySQL failover", () => {
  assert.equal(titleOf(broken('web-0', 'freeze')), 'web-0 was frozen.');
  const { title, text } = headlineOf(broken('redis-0', 'kill'), {
    at: 2,
    isSlow: false,
    deafSince: null,
  });
  assert.equal(title, 'redis-0 was killed.');
  assert.equal(text, 'Reads go to MySQL until a new Redis master is elected.');
});

test('the headline offers a button to recover a frozen component', () => {
  const moment = { at: 2, isSlow: false, deafSince: null };
  const { button } = headlineOf(broken('web-0', 'freeze'), moment);
  assert.deepEqual(button, { text: 'Recover it', do: 'back', part: 'web-0' });
});

test('the headline shows when the dashboard lost its connection', () => {
  const at = new Date(2026, 0, 1, 14, 2, 5).getTime();
  const { title } = headlineOf(after(KILL), { at, isSlow: false, deafSince: at });
  assert.equal(title, 'No connection since 14:02:05.');
});

test('the dashboard shows the latest time to which data can be restored, and when a backup was last verified', () => {
  const backup = (until: number | null, problem = ''): string =>
    backupText(
      after({ kind: 'backup', at: 0, until, provenAt: until === null ? null : 0, problem }),
      200_000,
    );
  assert.equal(backupText(after(), 0), '', 'there are no backups');
  assert.equal(backup(null), '', 'there is no copy yet');
  assert.match(backup(196_000), /^Point-in-time recovery up to 4 s ago\. .* verified 3 min ago\.$/);
  assert.equal(backup(196_000, 'The disk is full.'), 'Backups: The disk is full.');
});

test('after reconnecting to its server, the dashboard stops showing components that were removed in the meantime', () => {
  const world = new World();
  const webs = (...names: string[]): DashboardEvent => ({
    kind: 'parts',
    at: 0,
    parts: names.map((name) => part(name, '')),
  });
  for (const news of [HELLO, webs('web-10', 'web-2'), webs('web-0')]) world.apply(news);
  assert.deepEqual(world.names('web'), ['web-0', 'web-2', 'web-10']);
  for (const news of [HELLO, webs('web-0')]) world.apply(news);
  assert.deepEqual(world.names('web'), ['web-0']);
});
