import assert from 'node:assert/strict';
import { test } from 'node:test';
import { manifestsOf } from '../../charts-ts/synth.ts';
import { settingsFrom } from '../config/settings.ts';
import { hasOlderPods } from './older-pods.ts';

const templates = Object.values(manifestsOf(settingsFrom([])))
  .flat()
  .flatMap(({ spec }) => spec?.template ?? []);

const podOf = (component, metadata = {}, phase = 'Running') => ({
  metadata: { labels: { 'app.kubernetes.io/component': component }, ...metadata },
  spec: { containers: [{ env: [{ name: 'SYNC_PROXIES' }] }] },
  status: { phase },
});

test('an operator or a member of 0.5.0 rules out a rolling upgrade until it has ended', () => {
  assert.equal(hasOlderPods(templates), false);
  assert.equal(hasOlderPods([...templates, podOf('operator')]), true);
  assert.equal(hasOlderPods([podOf('mysql')]), true);
  assert.equal(hasOlderPods([podOf('operator', { deletionTimestamp: new Date() })]), true);
  assert.equal(hasOlderPods([podOf('operator', {}, 'Failed'), podOf('edge')]), false);
});

test('only the operator connects to MySQL before it has admitted the pods', () => {
  const waits = ({ env = [] }) =>
    env.some(({ valueFrom }) => {
      const { key, optional } = valueFrom?.configMapKeyRef ?? {};
      return key === 'pods-may-start' && optional !== true;
    });
  const early = Object.values(manifestsOf(settingsFrom([{ mysql: { shards: 2 } }])))
    .flat()
    .flatMap(({ spec }) => spec?.template?.spec ?? [])
    .filter(({ initContainers: [first] = [] }) => first === undefined || !waits(first))
    .flatMap(({ containers }) => containers.filter((one) => !waits(one)).map(({ name }) => name));
  assert.deepEqual(new Set(early), new Set(['edge', 'operator', 'redis', 'sentinel']));
});
