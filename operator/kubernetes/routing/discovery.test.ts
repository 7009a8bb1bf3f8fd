import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changedLists } from './discovery.ts';

const set = (replicas: number, readyReplicas: number) => ({
  metadata: { name: 'any', uid: '1', resourceVersion: '1' },
  spec: { replicas },
  status: { readyReplicas },
});
const TWO = 'redis-0.n.svc.cluster.local:6379,redis-1.n.svc.cluster.local:6379';
const THREE = `${TWO},redis-2.n.svc.cluster.local:6379`;
const changed = (replicas: number, ready: number, list: string) =>
  changedLists(
    'n',
    { redis: set(replicas, ready), sentinel: set(0, 0) },
    { 'redis-servers': list },
  );

test('the Redis server list grows only when the new servers are ready', () => {
  assert.deepEqual(changed(3, 2, TWO), {});
  assert.deepEqual(changed(3, 3, TWO), { 'redis-servers': THREE });
});

test('the Redis server list shrinks on a scale-down, but not when a server fails', () => {
  assert.deepEqual(changed(2, 3, THREE), { 'redis-servers': TWO });
  assert.deepEqual(changed(3, 2, THREE), {});
});
