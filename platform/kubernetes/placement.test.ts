import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Node } from './objects.ts';
import { placementWarnings, usableFor } from './placement.ts';

const conditions = [{ type: 'Ready', status: 'True' }];
const EDGE = { 'holdfast/edge': 'yes' };
const node = (name: string, labels = {}, spec: Node['spec'] = {}): Node => ({
  metadata: { name, uid: name, resourceVersion: '1', labels },
  spec,
  status: { conditions },
});
const NODES = [
  node('control', {}, { taints: [{ key: 'control-plane', effect: 'NoSchedule' }] }),
  node('a', EDGE),
  node('b', EDGE),
  node('c'),
];

test("a node is usable only if it is schedulable and the pod's tolerations and node selector allow it", () => {
  const taints = [{ key: 'dedicated', value: 'database', effect: 'NoSchedule' }];
  const nodes = [...NODES, node('d', EDGE, { taints }), node('e', EDGE, { unschedulable: true })];
  const usable = (value: string, nodeSelector = {}) =>
    usableFor({ tolerations: [{ key: 'dedicated', value }], nodeSelector }, nodes).map(
      ({ metadata }) => metadata.name,
    );
  assert.deepEqual(usable('other'), ['a', 'b', 'c']);
  assert.deepEqual(usable('database', EDGE), ['a', 'b', 'd']);
});

const warningsOf = (nodes: readonly (string | undefined)[], zones: Record<string, string> = {}) =>
  placementWarnings(
    nodes.map((nodeName, index) => ({
      metadata: {
        name: `mysql-${index}`,
        uid: '',
        resourceVersion: '1',
        labels: { 'app.kubernetes.io/component': 'mysql' },
      },
      spec: { containers: [], ...(nodeName !== undefined && { nodeName }) },
      status: {},
    })),
    new Map(Object.entries(zones)),
  ).map(({ code, reason }) => `${code}: ${reason}`);

test("warns about members that share a node, without a second warning for that node's zone", () => {
  assert.deepEqual(warningsOf(['a', 'b', 'a'], { a: 'east', b: 'west' }), [
    'MEMBERS_SHARE_NODE: mysql-0 and mysql-2 share the node a, whose loss stops writes.',
  ]);
});

test('warns of members that share a zone', () => {
  assert.deepEqual(warningsOf(['a', 'b', 'c'], { a: 'east', b: 'west', c: 'west' }), [
    'MEMBERS_SHARE_ZONE: mysql-1 and mysql-2 share the zone west, whose loss stops writes.',
  ]);
});

test('gives no placement warning if members are in different zones, on separate nodes without zone labels, or not scheduled yet', () => {
  assert.deepEqual(warningsOf(['a', 'b', 'c'], { a: 'east', b: 'west', c: 'north' }), []);
  assert.deepEqual(warningsOf(['a', 'b', 'c']), []);
  assert.deepEqual(warningsOf(['a', undefined, undefined], { a: 'east' }), []);
});
