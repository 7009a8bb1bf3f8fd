import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import type { V1PodSpec, V1StatefulSet } from '@kubernetes/client-node';
import { settingsFrom } from '../../common/config/settings.ts';
import { ROOT } from '../../common/paths.ts';
import { manifestsOf } from '../synth.ts';

/** The pod templates of a workload, by namespace. */
const podsOf = (name: string, values: object): ReadonlyMap<unknown, V1PodSpec | undefined> =>
  new Map(
    (Object.values(manifestsOf(settingsFrom([values]))).flat() as readonly V1StatefulSet[])
      .filter(({ metadata, spec }) => metadata?.name === name && spec?.template !== undefined)
      .map(({ metadata, spec }) => [metadata?.namespace, spec?.template.spec]),
  );

test("each shard's operator and members use a sync proxy host name in that shard's domain", () => {
  const values = { 'mysql.shards': 2, 'cluster.domain': 'corp.example' };
  const members = podsOf('mysql', values);
  const operators = podsOf('operator', values);
  for (const namespace of ['holdfast', 'holdfast-shard-1']) {
    const host = `sync-proxy.mysql.${namespace}.svc.corp.example`;
    assert.deepEqual(members.get(namespace)?.hostAliases, [{ ip: '127.0.0.1', hostnames: [host] }]);
    assert.equal(
      operators.get(namespace)?.containers[0]?.env?.find(({ name }) => name === 'SYNC_PROXIES')
        ?.value,
      `${host}:3310,${host}:3310,${host}:3310`,
    );
  }
});

test('the sync proxy starts after mysqld, gets no Secret, and mounts the data read-only', () => {
  const proxy = podsOf('mysql', {}).get('holdfast')?.containers[1];
  assert.equal(proxy?.name, 'sync-proxy');
  assert.doesNotMatch(JSON.stringify(proxy), /secret/i);
  assert.deepEqual(
    proxy.volumeMounts?.map(({ name, readOnly = false }) => `${name} ${readOnly}`),
    ['data true', 'sync-proxy false', 'readiness true', 'hosts true'],
  );
});

test('the container sets every variable that the sync proxy requires', () => {
  const { env = [] } = podsOf('mysql', {}).get('holdfast')?.containers[1] ?? {};
  // An unknown member makes the proxy exit after it has read its settings, and before it listens.
  const { stderr } = spawnSync(process.execPath, ['run.ts', 'sync-proxy'], {
    cwd: ROOT,
    env: Object.fromEntries(env.map(({ name, value = 'unknown' }) => [name, value])),
    encoding: 'utf8',
    timeout: 30_000,
  });
  assert.match(stderr, /^MYSQL_MEMBER is unknown, which MYSQL_MEMBERS does not list/);
});

test("the sync proxy requests a quarter of mysqld's CPU, up to 250m", () => {
  const requested = ['50m', '400m', '16'].map((cpu) => {
    const pod = podsOf('mysql', { 'mysql.resources.cpu': cpu }).get('holdfast');
    return pod?.containers[1]?.resources?.requests?.['cpu'];
  });
  assert.deepEqual(requested, ['13m', '100m', '250m']);
});

test('a new holdfast image changes the MySQL pods only if images.syncProxy is not pinned', () => {
  const next = { 'images.holdfast': 'app:2' };
  const pinned = { 'images.syncProxy': 'app:1' };
  assert.equal(podsOf('mysql', next).get('holdfast')?.containers[1]?.image, 'app:2');
  assert.deepEqual(podsOf('mysql', { ...pinned, ...next }), podsOf('mysql', pinned));
});
