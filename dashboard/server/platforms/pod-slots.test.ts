import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Pod, WorkloadObject } from '../../../platform/kubernetes/objects.ts';
import { MYSQL_ONLY, observed } from '../../testing/status.ts';
import { viewOf } from '../view.ts';
import { PodSlots, Slots } from './pod-slots.ts';

const pod = (name: string, nodeName: string, isEnding = false) =>
  ({
    metadata: { name, uid: name, ...(isEnding ? { deletionTimestamp: new Date() } : {}) },
    spec: { nodeName },
    status: {},
  }) as Pod;
const namesIn = (pods: readonly (Pod | undefined)[]): string =>
  pods.map((one) => one?.metadata.name ?? '-').join(' ');

test('a replacement pod takes the dashboard position of the terminating pod, and other pods keep theirs', () => {
  const slots = new Slots();
  assert.equal(namesIn(slots.update([pod('b', 'node2'), pod('a', 'node1')], 2)), 'a b');
  assert.equal(namesIn(slots.update([pod('a', 'node1', true), pod('b', 'node2')], 2)), 'a b');
  const all = [pod('a', 'node1', true), pod('b', 'node2'), pod('c', 'node0')];
  assert.equal(namesIn(slots.update(all, 2)), 'c b');
  assert.equal(namesIn(slots.update([pod('b', 'node2')], 2)), '- b');
});

test('a Deployment gets one dashboard card per desired replica, even if pods are missing', () => {
  const slots = new Slots();
  assert.equal(namesIn(slots.update([pod('a', 'node1')], 3)), 'a - -');
  assert.equal(namesIn(slots.update([pod('a', 'node1')], 1)), 'a');
});

const podOf = (name: string) =>
  ({
    metadata: {
      name,
      uid: name,
      labels: { 'app.kubernetes.io/component': name.split('-')[0] ?? '' },
    },
    spec: {},
    status: {},
  }) as unknown as Pod;
const workloads = (counts: Record<string, number>): WorkloadObject[] =>
  Object.entries(counts).map(([name, replicas]) => ({
    metadata: { name, uid: name },
    spec: { replicas },
    status: {},
  })) as WorkloadObject[];
const cacheOf = (pods: Pod[], counts: Record<string, number>): string[] =>
  new PodSlots()
    .update(pods, workloads(counts))
    .filter(({ server }) => server !== 'mysql')
    .map((slot) => `${slot.name}: ${slot.pod?.metadata.name ?? '-'}`);

test('Redis and Sentinel get one dashboard card per StatefulSet replica, plus one per pod that is still being scaled down', () => {
  const pods = ['redis-0', 'redis-1', 'redis-2', 'sentinel-0'].map((name) => podOf(name));
  assert.deepEqual(cacheOf(pods, { redis: 2, sentinel: 2 }), [
    'redis-0: redis-0',
    'redis-1: redis-1',
    'redis-2: redis-2',
    'sentinel-0: sentinel-0',
    'sentinel-1: -',
  ]);
});

test('the gateway gets one dashboard card per StatefulSet replica, and none when it is disabled', () => {
  assert.deepEqual(cacheOf([podOf('gateway-1')], { gateway: 2 }), [
    'gateway-0: -',
    'gateway-1: gateway-1',
  ]);
  assert.deepEqual(cacheOf([], { gateway: 0 }), []);
});

test("the dashboard's virtual IP status shows names such as nginx-1 instead of pod names", () => {
  const slots = new PodSlots().update([podOf('edge-a'), podOf('edge-b')], workloads({ edge: 2 }));
  const nodes = [
    { name: 'edge-b', node: 'node1', priority: 200, state: 'master' },
    { name: 'node3', node: 'node3', priority: 100, state: 'fault' },
  ] as const;
  const virtualIp = { address: '198.51.100.200', holder: 'edge-b', nodes };
  const { status } = observed(MYSQL_ONLY, { status: { virtualIp } });
  const cards = slots.map(({ name, pod }) => ({ name, row: pod?.metadata.name }));
  assert.deepEqual(viewOf({ status, cards }).virtualIp, {
    isBypassed: false,
    address: '198.51.100.200',
    holder: 'nginx-1',
    nodes: [{ name: 'nginx-1', priority: 200, state: 'master' }],
  });
});
