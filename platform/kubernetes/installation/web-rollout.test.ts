import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pendingRollout } from './web-rollout.ts';

const knowing = (shards: number) => ({
  containers: [{ env: shards === 1 ? [] : [{ name: 'MYSQL_SHARDS', value: String(shards) }] }],
});
const pod = (shards: number) => ({
  metadata: { name: `web-${shards}` },
  spec: knowing(shards),
});
const web = (shards: number, status = {}) => ({
  metadata: { generation: 5 },
  spec: { replicas: 2, template: { spec: knowing(shards) } },
  status: { observedGeneration: 5, replicas: 2, updatedReplicas: 2, ...status },
});

test('adding a shard waits while a web pod with the old shard count is running or can still be created', () => {
  assert.equal(pendingRollout(web(2), [pod(2), pod(2)], 2), undefined);
  assert.match(pendingRollout(web(2), [pod(2), pod(2), pod(1)], 2) ?? '', /to replace web-1$/);
  assert.match(pendingRollout(web(1), [], 2) ?? '', /addresses of 2 shards/);
  for (const status of [
    { observedGeneration: 4 },
    { replicas: 3 },
    { replicas: 1, updatedReplicas: 1 },
  ])
    assert.equal(pendingRollout(web(2, status), [pod(2)], 2), 'waiting for the rollout of web');
});
