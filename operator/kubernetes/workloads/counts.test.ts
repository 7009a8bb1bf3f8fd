import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changedSetting, planCount } from './counts.ts';

const web = (setting: string | undefined, replicas = 1) => ({
  metadata: {
    name: 'web',
    uid: 'u1',
    resourceVersion: '1',
    annotations: {
      ...(setting !== undefined && { 'holdfast/initial-replicas': setting }),
    },
  },
  spec: { replicas },
});
const entries = { 'web-scaled': 'u1', 'web-setting': '3' };

test('a new workload is scaled to its configured replica count', () => {
  assert.deepEqual(planCount(web('3'), {}), { replicas: 3, entries });
  assert.deepEqual(planCount(web('3'), { ...entries, 'web-scaled': 'deleted' }), {
    replicas: 3,
    entries,
  });
});

test('a replica count set with kubectl scale is kept while the configured count is unchanged', () => {
  assert.deepEqual(planCount(web('3', 5), {}), { entries });
  assert.equal(planCount(web('3', 5), entries), undefined);
  assert.equal(planCount(web('3', 1), entries), undefined);
  assert.equal(changedSetting(web('3', 5), entries), undefined);
});

test('the operator scales a workload when its configured replica count changes from or to 0, and leaves other count changes to the maintenance reconciler', () => {
  assert.equal(planCount(web('4', 5), entries), undefined);
  assert.equal(changedSetting(web('4', 5), entries), 4);
  assert.equal(planCount(web('3'), { ...entries, 'web-setting': '0' })?.replicas, 3);
  assert.equal(planCount(web('0', 3), entries)?.replicas, 0);
});

test('the operator keeps the replica count of a workload whose record lacks the setting', () => {
  assert.deepEqual(planCount(web('3'), { 'web-scaled': 'u1' }), { entries });
});

test('a workload without a valid initial-replicas annotation is not scaled', () => {
  for (const setting of [undefined, '', '-1', 'many'])
    assert.equal(planCount(web(setting), {}), undefined);
});
