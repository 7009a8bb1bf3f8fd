import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Part, Scenario } from '../protocol.ts';
import { actionsOf } from './scenarios.ts';

const part = (name: string, role: string | null = null, state = 'running'): Part => ({
  name,
  role,
  state,
  level: state === 'running' ? 'healthy' : 'critical',
});

const PARTS = [
  part('nginx-0'),
  part('nginx-1'),
  part('web-0'),
  part('web-1'),
  part('redis-0', 'replica'),
  part('redis-1', 'master'),
  part('mysql-0', 'replica'),
  part('mysql-2', 'primary'),
];
const faultsOf = (scenario: Scenario, parts: readonly Part[] = PARTS, random = 0): unknown =>
  actionsOf(scenario, parts, { faults: ['kill', 'freeze'], random: () => random });

test('a fault scenario selects the processes to kill or freeze by their current role, such as primary', () => {
  assert.deepEqual(faultsOf('primary-kill'), [{ part: 'mysql-2', fault: 'kill' }]);
  assert.deepEqual(faultsOf('primary-freeze'), [{ part: 'mysql-2', fault: 'freeze' }]);
  assert.deepEqual(faultsOf('master-kill'), [{ part: 'redis-1', fault: 'kill' }]);
  const all = ['nginx-1', 'web-1', 'redis-1', 'mysql-2'];
  assert.deepEqual(
    faultsOf('one-of-everything'),
    all.map((name) => ({ part: name, fault: 'kill' })),
  );
});

test('the random ("surprise") scenario picks a running component, and a fault that can be injected into that component', () => {
  const frozen = [{ part: 'redis-0', fault: 'freeze' }];
  assert.deepEqual(
    faultsOf('surprise', [part('web-0', null, 'backing-off'), part('redis-0')], 0.99),
    frozen,
  );
  const last = { faults: ['kill', 'freeze', 'cut'], random: () => 0.99 } as const;
  assert.deepEqual(actionsOf('surprise', [part('redis-0')], last), frozen);
  assert.deepEqual(actionsOf('surprise', [part('web-0')], last), [{ part: 'web-0', fault: 'cut' }]);
});

test('a fault scenario returns an error message if the component that it targets is not running', () => {
  const without = PARTS.filter(({ role }) => role !== 'primary');
  assert.equal(
    faultsOf('primary-kill', without),
    'There is no primary now. Wait until one has taken over.',
  );
  assert.equal(
    faultsOf('one-of-everything', without),
    'A component is still down. Wait until all have recovered.',
  );
  assert.equal(faultsOf('surprise', []), 'No component is running, so no fault can be injected.');
});

test('the nginx that holds the virtual IP is paused only if another nginx can take the address', () => {
  const pause = (holder: string | null, parts = PARTS): unknown =>
    actionsOf('edge-pause', parts, {
      faults: ['freeze'],
      random: () => 0,
      virtualIp: { address: '198.51.100.200', holder, nodes: [] },
    });
  assert.deepEqual(pause('nginx-1'), [{ part: 'nginx-1', fault: 'pause' }]);
  assert.match(String(pause(null)), /^No nginx holds/);
  const alone = [part('nginx-0', null, 'unresponsive'), part('nginx-1')];
  assert.match(String(pause('nginx-1', alone)), /Resume the paused one first/);
  assert.match(String(faultsOf('edge-pause')), /^There is no virtual IP/);
});
