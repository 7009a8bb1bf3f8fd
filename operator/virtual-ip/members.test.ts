import assert from 'node:assert/strict';
import { test } from 'node:test';
import { interfaceFor, membersOf } from './members.ts';

const node = (name: string, address: string, priority?: string) => ({
  metadata: { name, labels: priority === undefined ? {} : { 'holdfast/edge-priority': priority } },
  status: {
    addresses: [
      { type: 'InternalIP', address: '2001:db8::1' },
      { type: 'ExternalIP', address: '203.0.113.1' },
      { type: 'InternalIP', address },
    ],
  },
});

test('assigns VRRP priorities in the natural sort order of the node names', () => {
  const nodes = [node('n10', '192.0.2.10'), node('n2', '192.0.2.2'), node('n1', '192.0.2.1')];
  assert.deepEqual(membersOf(nodes, [200, 150]), [
    { node: 'n1', address: '192.0.2.1', priority: 200 },
    { node: 'n2', address: '192.0.2.2', priority: 150 },
    { node: 'n10', address: '192.0.2.10', priority: 149 },
  ]);
});

test("a node's edge-priority label overrides its VRRP priority, unless the label is invalid", () => {
  assert.equal(membersOf([node('a', '192.0.2.1', '250')], [200])[0]?.priority, 250);
  for (const label of ['255', '1', 'high', '', '1e2']) {
    const [member] = membersOf([node('a', '192.0.2.1', label)], [200]);
    assert.equal(member?.priority, 200);
    assert.match(member.problem ?? '', /is ignored: set it to a number from 2 to 254/);
  }
});

const choose = (address: string, configured = '') =>
  interfaceFor(
    {
      lo: [{ address: '127.0.0.1', cidr: '127.0.0.1/8' }],
      ens5: [{ address: '192.0.2.1', cidr: '192.0.2.1/24' }],
    },
    { address, interface: configured },
    { node: 'a', address: '192.0.2.1', priority: 200 },
    [{ node: 'b', address: '192.0.2.2', priority: 150 }],
  );

test("the virtual IP uses the configured network interface, or by default the interface that has the node's address", () => {
  assert.equal(choose('192.0.2.200'), 'ens5');
  assert.equal(choose('203.0.113.200', 'ens5'), 'ens5');
});

test("refuses a virtual IP that is a node's own address or is outside the node's subnet, and an interface that is not up", () => {
  assert.throws(() => choose('192.0.2.1'), /belongs to the node a/);
  assert.throws(() => choose('192.0.2.2', 'ens5'), /belongs to the node b/);
  assert.throws(() => choose('192.0.3.200'), /outside the subnet of the node a \(192.0.2.1\/24/);
  assert.throws(() => choose('192.0.2.200', 'eth0'), /eth0 is not up .* choose one of lo, ens5/);
});
