import assert from 'node:assert/strict';
import { test } from 'node:test';
import { virtualIpView, type NodeState } from './status.ts';

const node = (name: string, state: NodeState, since: string) => ({
  name,
  priority: 100,
  status: { name, address: '192.0.2.1', priority: 100, state, since, peers: [], events: [] },
});

test('when two nodes claim to be VRRP master, the newer master is reported as holding the virtual IP', () => {
  const nodes = [
    node('cut-off', 'master', '2026-01-01T00:00:00Z'),
    node('successor', 'master', '2026-01-01T00:00:05Z'),
    node('third', 'backup', '2026-01-01T00:00:09Z'),
  ];
  assert.equal(virtualIpView('192.0.2.1', nodes).holder, 'successor');
});

test('a node whose agent does not respond is reported as unknown, and not as holding the virtual IP', () => {
  assert.deepEqual(virtualIpView('192.0.2.1', [{ name: 'a', priority: 200, status: null }]), {
    address: '192.0.2.1',
    holder: null,
    nodes: [{ name: 'a', priority: 200, state: 'unknown' }],
  });
});
