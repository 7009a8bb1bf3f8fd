import assert from 'node:assert/strict';
import { test } from 'node:test';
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
