import assert from 'node:assert/strict';
import { test } from 'node:test';
import { virtualIpView, type NodeState } from './status.ts';

const node = (name: string, state: NodeState, since: string) => ({
  name,
  priority: 100,
  status: { name, address: '192.0.2.1', priority: 100, state, since, peers: [], events: [] },
});

test('with two masters, reports the one that announced the address last as the holder', () => {
  const nodes = [
    node('cut-off', 'master', '2026-01-01T00:00:00Z'),
    node('successor', 'master', '2026-01-01T00:00:05Z'),
    node('third', 'backup', '2026-01-01T00:00:09Z'),
  ];
  assert.equal(virtualIpView('192.0.2.1', nodes).holder, 'successor');
});

test('reports a node with an unresponsive agent as unknown, and not as the holder', () => {
  assert.deepEqual(virtualIpView('192.0.2.1', [{ name: 'a', priority: 200, status: null }]), {
    address: '192.0.2.1',
    holder: null,
    nodes: [{ name: 'a', priority: 200, state: 'unknown' }],
  });
});
