import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { V1Container, V1Deployment } from '@kubernetes/client-node';
import { settingsFrom } from '../common/config/settings.ts';
import { manifestsOf } from './synth.ts';

/** Turns on every optional container. */
const EVERYTHING = {
  'backup.repository': 's3:store/backups',
  'edge.tls.secret': 'https',
  'edge.virtualIp.enabled': true,
  'edge.virtualIp.address': '192.0.2.10',
  'mysql.shards': 2,
  'readers.replicas': 1,
};

const containersOf = (values: object): readonly V1Container[] =>
  (Object.values(manifestsOf(settingsFrom([values]))).flat() as readonly V1Deployment[]).flatMap(
    ({ spec }) => spec?.template?.spec?.containers ?? [],
  );

const namesOf = (containers: readonly V1Container[]): readonly string[] =>
  [...new Set(containers.map(({ name }) => name))].sort();

const withExecProbe = (values: object): readonly string[] =>
  namesOf(
    containersOf(values).filter(
      ({ readinessProbe, livenessProbe }) => readinessProbe?.exec ?? livenessProbe?.exec,
    ),
  );

test('every container with a liveness probe may take five minutes to start, and is probed each second until then', () => {
  const probed = containersOf(EVERYTHING).filter(({ livenessProbe }) => livenessProbe);
  assert.deepEqual(namesOf(probed), [
    'backup',
    'edge',
    'gateway',
    'keepalived',
    'operator',
    'reader',
    'sync-proxy',
    'web',
  ]);
  for (const { name, startupProbe = {} } of probed) {
    const { periodSeconds, timeoutSeconds = 1, failureThreshold = 3 } = startupProbe;
    assert.equal(periodSeconds, 1, name);
    assert.ok(failureThreshold >= 300 && timeoutSeconds >= 3, name);
  }
});

test('no container has a recurring exec probe', () => {
  assert.deepEqual(withExecProbe(EVERYTHING), []);
  assert.deepEqual(withExecProbe({ 'images.syncProxy': 'app:1' }), []);
});
