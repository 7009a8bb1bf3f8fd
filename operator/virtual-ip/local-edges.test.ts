import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LocalEdges } from './local-edges.ts';

const pod = (name: string, podIP: string, ready = 'True', phase = 'Running') => ({
  metadata: { name, uid: name, resourceVersion: '1' },
  spec: { containers: [] },
  status: { podIP, phase, conditions: [{ type: 'Ready', status: ready }] },
});
const only = (ip: string) => (url: string) => url === `http://${ip}:8081/healthz`;

test('in a rollout, traffic stays on the old nginx pod until that pod fails its health check and the new pod is ready', () => {
  const edges = new LocalEdges();
  edges.update([pod('new', '10.0.0.2', 'False'), pod('old', '10.0.0.1')]);
  assert.equal(edges.choose(only('10.0.0.2'))?.name, 'old');
  edges.update([pod('new', '10.0.0.2'), pod('old', '10.0.0.1')]);
  assert.equal(edges.choose(() => true)?.name, 'old');
  assert.equal(edges.choose(only('10.0.0.2'))?.name, 'new');
});

test("keeps forwarding to the node's only nginx pod when it becomes unready, but not once it has exited", () => {
  const edges = new LocalEdges();
  edges.update([pod('a', '10.0.0.1')]);
  edges.update([pod('a', '10.0.0.1', 'False')]);
  assert.equal(edges.choose(() => false)?.name, 'a');
  edges.update([pod('a', '10.0.0.1', 'False', 'Succeeded')]);
  assert.equal(
    edges.choose(() => true),
    undefined,
  );
});
