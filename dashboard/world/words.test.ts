import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Load, Moment } from '../protocol.ts';
import { part } from '../testing/part.ts';
import { TrafficMemory } from './traffic.ts';
import { headlineOf } from './words.ts';
import { World } from './world.ts';

test("a fault injected during a failover does not replace the dashboard's failover headline, but a later fault does", () => {
  const world = new World();
  const title = () => headlineOf(world, { at: 9000, isSlow: false, deafSince: null }).title;
  world.apply({ kind: 'step', at: 1000, step: 'notice', members: ['mysql-0'], text: '' });
  world.apply({ kind: 'fault', at: 1002, part: 'web-1', fault: 'kill' });
  world.apply({ kind: 'step', at: 1300, step: 'release', members: ['mysql-1'], text: '' });
  assert.match(title(), /^mysql-1 took over after /);
  world.apply({ kind: 'fault', at: 5000, part: 'web-0', fault: 'kill' });
  assert.match(title(), /^web-0 /);
});

/** A view model with test clients whose traffic and failures the test dictates. */
function watched(load: Load = 'gentle') {
  const world = new World();
  const traffic = new TrafficMemory();
  const parts = [part('mysql-0', 'primary'), part('redis-0', 'master'), part('web-0')];
  world.apply({ kind: 'parts', at: 0, parts });
  world.apply({ kind: 'load', at: 0, load });
  let now = 1000;
  const headline = (): string => {
    const { title, text } = headlineOf(world, { at: now, isSlow: false, deafSince: null });
    return `${title} ${text}`.replaceAll('\u00a0', ' ').trim();
  };
  /** Lets one second pass with this traffic, and this total of failed requests. */
  const pass = (each: Partial<Moment>, failed = 0): void => {
    const moment = { reads: 0, writes: 0, held: 0, slowestRead: 0, slowestWrite: 0, ...each };
    const moments = Array.from({ length: 100 }, () => moment);
    const counts = { requests: 100, failed, endedWithEdge: 0, acknowledged: 9, writers: 4 };
    const checks = { lost: 0, twice: 0, wrongReads: 0, comparedAt: null, comparedRows: 0 };
    const verdict = { ...counts, ...checks, longestPauseMs: null };
    traffic.add(now, moments);
    if (world.load !== 'off') world.apply({ kind: 'verdict', at: now, verdict });
    for (const end = now + 1000; now < end; now += 100) world.observe(traffic, now);
  };
  const step = (name: 'notice' | 'release', member: string): void =>
    world.apply({ kind: 'step', at: now, step: name, members: [member], text: '' });
  return { world, headline, pass, step };
}

test('says that waiting writes completed only after it has seen them complete', () => {
  const { headline, pass, step } = watched();
  step('notice', 'mysql-0');
  pass({ held: 4 });
  step('release', 'mysql-1');
  pass({ held: 4 });
  assert.match(headline(), /No request failed\. 4 writes waited for the failover\. /);
  pass({ writes: 1 });
  assert.match(headline(), /4 writes waited for the failover and then completed\./);
});

test('does not say that waiting writes completed if they failed, even once later writes succeed', () => {
  const { headline, pass, step } = watched();
  step('notice', 'mysql-0');
  pass({ held: 4 });
  step('release', 'mysql-1');
  pass({}, 4);
  pass({ writes: 1 }, 4);
  assert.match(headline(), /4 requests failed\. 4 writes waited for the failover\. /);
});

test('says nothing about the requests of a failover without test load, even if load starts later', () => {
  const { world, headline, pass, step } = watched('off');
  step('notice', 'mysql-0');
  pass({});
  assert.equal(headline(), 'mysql-0 is gone. There is no primary. 1.00 s after that.');
  step('release', 'mysql-1');
  pass({});
  world.apply({ kind: 'load', at: 3000, load: 'gentle' });
  pass({ writes: 1 });
  assert.equal(headline(), 'mysql-1 took over after 1.00 s. mysql-0 is back as a replica.');
});

test('calls the service available only while test writes succeed', () => {
  const { world, headline, pass } = watched();
  world.apply({ kind: 'fault', at: 1000, part: 'web-0', fault: 'kill' });
  pass({ held: 4 });
  assert.doesNotMatch(headline(), /available/);
  pass({ writes: 1 });
  assert.match(headline(), /^web-0 was killed\. The service is still available\./);
  pass({ writes: 1 }, 1);
  assert.doesNotMatch(headline(), /available/);
});

test('the headline names a running process that has left service', () => {
  const { world, headline } = watched('off');
  const web = { ...part('web-0'), problem: 'cannot reach MySQL', isWithdrawn: true } as const;
  world.apply({ kind: 'parts', at: 1, parts: [web] });
  assert.equal(headline(), 'web-0 is out of service. web-0 cannot reach MySQL.');
});
