import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { V1ConfigMap, V1Deployment, V1Role } from '@kubernetes/client-node';
import { settingsFrom } from '../common/config/settings.ts';
import { runCli } from '../drills/harness/cli.ts';
import { temporaryDirectory } from '../testing/harness/directory.ts';
import { SETTINGS_CONFIG_MAP } from './recorded-settings.ts';
import { manifestsOf } from './synth.ts';

const objectsOf = (...layers: object[]) =>
  Object.values(manifestsOf(settingsFrom(layers))).flat() as V1Deployment[];
const three = { mysql: { shards: 3 } };
const idOf = ({ kind, metadata }: V1Deployment) =>
  `${metadata?.namespace}/${kind}/${metadata?.name}`;
const named = (objects: V1Deployment[], id: string) =>
  objects.find((one) => idOf(one) === id) ?? assert.fail(id);

function variablesOf(object: V1Deployment, container: string) {
  const { containers = [], initContainers = [] } = object.spec?.template.spec ?? {};
  const env = [...containers, ...initContainers].find(({ name }) => name === container)?.env ?? [];
  return Object.fromEntries(env.map(({ name, value }) => [name, value]));
}

test('adding a shard changes no existing MySQL, gateway, Redis, nginx or backup pod', () => {
  const backup = { backup: { repository: 's3:https://store/bucket' } };
  for (const shards of [1, 2]) {
    const after = objectsOf(backup, three);
    const changed = objectsOf(backup, { mysql: { shards } })
      .filter((one) => JSON.stringify(one) !== JSON.stringify(named(after, idOf(one))))
      .map(idOf);
    assert.deepEqual(changed.toSorted(), [
      'holdfast/ConfigMap/holdfast-settings',
      'holdfast/Deployment/maintenance',
      'holdfast/Deployment/operator',
      'holdfast/Deployment/web',
    ]);
  }
});

test('an additional shard has its own MySQL, operator and backups', () => {
  const repository = 's3:https://store/bucket/';
  const objects = objectsOf(three, {
    backup: { repository },
    restore: { repository, cluster: 'a,b' },
  });
  const workloads = objects.filter((one) => one.spec?.template && idOf(one).includes('shard-2'));
  assert.deepEqual(
    workloads.map(({ metadata }) => metadata?.name),
    ['operator', 'mysql', 'backup'],
  );
  assert.equal(new Set(objects.map(idOf)).size, objects.length);
  const backup = variablesOf(named(objects, 'holdfast-shard-2/StatefulSet/backup'), 'backup');
  assert.equal(backup['BACKUP_REPOSITORY'], 's3:https://store/bucket/shard-2');
  const restores = ['holdfast', 'holdfast-shard-1', 'holdfast-shard-2']
    .map((namespace) => variablesOf(named(objects, `${namespace}/StatefulSet/mysql`), 'restore'))
    .map((env) => [env['RESTORE_CLUSTER'], env['RESTORE_FIRST_CLUSTER']]);
  assert.deepEqual(restores, [
    ['a', undefined],
    ['b', 'a'],
    ['', 'a'],
  ]);
});

test("a shard's operator can find and query the gateways", () => {
  const objects = objectsOf(three);
  const env = variablesOf(named(objects, 'holdfast-shard-2/Deployment/operator'), 'operator');
  assert.deepEqual(
    [env['SHARD'], env['GATEWAY_SERVICE'], env['GATEWAY_COUNT']],
    ['2', 'shard-2-gateways.holdfast.svc.cluster.local', '2'],
  );
  named(objects, 'holdfast/Service/shard-2-gateways');
  named(objects, 'holdfast/NetworkPolicy/shard-2-gateways');
  named(objects, 'holdfast-shard-2/NetworkPolicy/installation-gateways');
});

test('no Role can read all Secrets, and additional shards have no RBAC permissions in the namespace of shard 0', () => {
  const objects = objectsOf(three, { imagePullSecrets: ['registry'] });
  const rules = (objects as V1Role[]).flatMap(({ rules: own = [] }) => own);
  for (const { resources, resourceNames = [], verbs } of rules)
    if (resources?.includes('secrets') && resourceNames.length === 0)
      assert.deepEqual(verbs, ['create']);
  const bindings = objects.filter((one) => idOf(one).startsWith('holdfast/RoleBinding'));
  assert.equal(bindings.length, 4);
  assert.doesNotMatch(JSON.stringify(bindings), /"namespace":"holdfast-shard/);
});

test('the settings stored in the holdfast-settings ConfigMap reproduce the same manifests', () => {
  const objects = objectsOf({
    namespace: 'shop',
    databases: { blog: { user: 'writer' } },
    mysql: { shards: 2, config: { 'max-allowed-packet': '128M' }, storage: { size: '50Gi' } },
    scheduling: { zones: 'required' },
    backup: { repository: 's3:https://store/bucket', password: 'only for one machine' },
  });
  const { data } = named(objects, `shop/ConfigMap/${SETTINGS_CONFIG_MAP}`) as V1ConfigMap;
  assert.doesNotMatch(JSON.stringify(data), /only for one machine/);
  assert.deepEqual(objectsOf(JSON.parse(data?.['settings'] ?? '') as object), objects);
});

test('with several shards, restoring to a GTID is rejected', () => {
  const restore = {
    repository: 's3:https://store/bucket',
    until: `${'1'.repeat(8)}${'-1111'.repeat(3)}-${'1'.repeat(12)}:7`,
  };
  assert.throws(() => settingsFrom([three, { restore }]), /a GTID is a position in one shard/);
  settingsFrom([three, { restore: { ...restore, until: '2026-01-02 03:04:05 +01:00' } }]);
});

test('synth refuses to lower the shard count of existing manifests', async () => {
  const out = temporaryDirectory('holdfast-manifests-');
  const synth = (shards: number) =>
    runCli(['synth', '--out', out, '--set', `mysql.shards=${shards}`]);
  assert.equal((await synth(2)).code, 0);
  assert.match((await synth(1)).stderr, /more than 1, and shards cannot be removed/);
  assert.equal((await synth(3)).code, 0);
});
