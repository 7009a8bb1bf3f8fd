import assert from 'node:assert/strict';
import { test } from 'node:test';
import { observation } from '../testing.ts';
import { next, type Observed } from './next.ts';

const HEALTHY = observation('9.7 primary, 9.7 replica, 9.7 replica');
const CASES = {
  healthy: {},
  'a member is down': { status: observation('9.7 primary, 9.7 replica, 9.7 unreachable') },
  'web-1 is down': {
    status: { ...HEALTHY, processes: [{ name: 'web-1', kind: 'web', state: 'starting' }] },
  },
  'a replica is disconnected': { status: observation('9.7 primary, 9.7 replica 10 4') },
  upgrading: { isUpgrading: true },
  sharded: { shardCount: 2 },
} satisfies Record<string, Partial<Observed>>;

for (const [rotation, completed, when, step] of [
  ['none', [], 'healthy', 'generate'],
  ['none', [], 'upgrading', 'failed'],
  ['none', ['publish'], 'healthy', 'failed'],
  ['published', ['web-0', 'switch over'], 'a replica is disconnected', 'wait'],
  ['published', [], 'healthy', 'resume'],
  ['generated', ['resume'], 'healthy', 'add'],
  ['generated', ['add'], 'healthy', 'publish'],
  ['generated', ['add'], 'a member is down', 'wait'],
  ['published', ['resume'], 'healthy', 'restart'],
  ['published', ['resume'], 'web-1 is down', 'wait'],
  ['published', ['web-0'], 'healthy', 'switch over'],
  ['published', ['web-0', 'switch over'], 'healthy', 'revoke'],
  ['published', ['web-0', 'switch over'], 'a member is down', 'wait'],
  ['published', ['revoke'], 'healthy', 'clean up'],
  ['none', ['revoke'], 'sharded', 'next shard'],
  ['none', ['revoke'], 'healthy', 'done'],
] as const)
  test(`a password rotation continues with "${step}" in state ${rotation} after the steps [${completed.join(', ')}] (${when})`, () => {
    const clients = [{ name: 'web-0', kind: 'web' }];
    const usual = { shard: 0, shardCount: 1, isUpgrading: false, clients, status: HEALTHY };
    const observed = { ...usual, rotation, completed, ...CASES[when] };
    assert.equal(next({ kind: 'passwords' }, observed).kind, step);
  });
