import assert from 'node:assert/strict';
import { test } from 'node:test';
import { updatingMember } from './updating.ts';

const NOW = Date.parse('2030-01-01T12:00:00Z');
const ROLLING = { currentRevision: 'old', updateRevision: 'new' };

const pod = (index, revision, { ready = true, ending = false, created = '11:59' } = {}) => ({
  metadata: {
    name: `mysql-${index}`,
    labels: { 'controller-revision-hash': revision },
    creationTimestamp: `2030-01-01T${created}:00Z`,
    ...(ending && { deletionTimestamp: '2030-01-01T12:00:00Z' }),
  },
  status: { conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
});

for (const [what, middle, expected] of [
  ['shuts down', [pod(1, 'old', { ending: true })], 'mysql-1'],
  ['is deleted', [], 'mysql-1'],
  ['starts', [pod(1, 'new', { ready: false })], 'mysql-1'],
  ['is unready for ten minutes', [pod(1, 'new', { ready: false, created: '11:50' })], undefined],
  ['has failed before its turn', [pod(1, 'old', { ready: false })], undefined],
] as const) {
  test(`a member that ${what} during a rollout is ${expected ? '' : 'not '}updating`, () => {
    const pods = [pod(0, 'old'), ...middle, pod(2, 'new')];
    assert.equal(updatingMember(ROLLING, pods, NOW), expected);
  });
}

test('a deleted member is not updating without a rollout', () => {
  const settled = { currentRevision: 'old', updateRevision: 'old' };
  assert.equal(updatingMember(settled, [pod(0, 'old'), pod(1, 'old')], NOW), undefined);
});
