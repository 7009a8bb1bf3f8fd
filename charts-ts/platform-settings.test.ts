import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gatewayWarnings } from '../common/config/sections/gateway.ts';
import { settingsFrom } from '../common/config/settings.ts';
import type { Manifest } from './objects.ts';
import { manifestsOf } from './synth.ts';

const filesOf = (...layers: readonly object[]) =>
  manifestsOf(settingsFrom(layers)) as Readonly<Record<string, readonly Manifest[]>>;

const objectsOf = (...layers: readonly object[]): readonly Manifest[] =>
  Object.values(filesOf(...layers)).flat();

const gatewayObject = (kind: string, gateway: object): Manifest =>
  objectsOf({ gateway }).find((one) => one.kind === kind && one.metadata?.name === 'gateway') ??
  assert.fail(kind);

const openRules = (gateway: object): readonly object[] =>
  (gatewayObject('NetworkPolicy', gateway)['spec'] as { ingress: object[] }).ingress.filter(
    (rule) => !('from' in rule),
  );

for (const service of ['NodePort', 'LoadBalancer']) {
  test(`gateway.service ${service} opens only the two MySQL ports to every address, with a warning`, () => {
    const gateway = { service, serviceAnnotations: { 'example.com/internal': true } };
    const { metadata, spec } = gatewayObject('Service', gateway);
    assert.equal((spec as { type: string }).type, service);
    assert.deepEqual(metadata?.annotations, { 'example.com/internal': 'true' });
    assert.deepEqual(openRules(gateway), [
      { ports: [3306, 3307].map((port) => ({ port, protocol: 'TCP' })) },
    ]);
    assert.match(gatewayWarnings(settingsFrom([{ gateway }])).join(), /can try to log in/);
  });
}

test('the gateway is not exposed by default, nor while gateway.clients restricts it', () => {
  assert.deepEqual(openRules({}), []);
  assert.deepEqual(gatewayWarnings(settingsFrom([])), []);
  for (const clients of [{ namespaces: ['shop'] }, { podLabel: 'app=shop' }])
    assert.throws(
      () => settingsFrom([{ gateway: { service: 'NodePort', clients } }]),
      /remove gateway\.clients, or use ClusterIP/,
    );
});

test('pods.labels and pods.annotations are added to every pod template, and change nothing else', () => {
  const everything = {
    mysql: { shards: 2 },
    backup: { repository: 's3:https://store.example/backups' },
    edge: { virtualIp: { enabled: true, address: '192.0.2.10' } },
  };
  const pods = { labels: { team: 'data' }, annotations: { 'example.com/cost': '7' } };
  const withoutRecord = (all: readonly Manifest[]): readonly Manifest[] =>
    all.filter(({ metadata }) => metadata?.name !== 'holdfast-settings');
  const objects = withoutRecord(objectsOf(everything, { pods }));
  const workloads = objects.filter(({ apiVersion }) => apiVersion === 'apps/v1');
  assert.equal(workloads.length, 13);
  for (const { spec } of workloads) {
    type Metadata = Partial<Record<'labels' | 'annotations', Record<string, string>>>;
    const { metadata } = (spec as { template: { metadata: Metadata } }).template;
    const { team, ...labels } = metadata.labels ?? {};
    const { 'example.com/cost': cost, ...annotations } = metadata.annotations ?? {};
    assert.deepEqual([team, cost], ['data', '7']);
    Object.assign(metadata, { labels, annotations });
    if (Object.keys(annotations).length === 0) delete metadata.annotations;
  }
  assert.deepEqual(objects, withoutRecord(objectsOf(everything)));
});

test('pods.labels and pods.annotations refuse the keys of holdfast and Kubernetes', () => {
  for (const [kind, key] of [
    ['labels', 'app.kubernetes.io/name'],
    ['labels', 'holdfast/role'],
    ['labels', 'statefulset.kubernetes.io/pod-name'],
    ['annotations', 'holdfast/replace'],
  ] as const)
    assert.throws(
      () => settingsFrom([{ pods: { [kind]: { [key]: 'x' } } }]),
      new RegExp(`pods.${kind} .*${key} is reserved`),
    );
});

test('the last file has a Role and a RoleBinding for each other namespace in copyTo', () => {
  const files = filesOf({
    namespace: 'db',
    mysql: { shards: 2 },
    databases: { My_Shop: { copyTo: ['app', 'db'] }, blog: {} },
    accounts: { ops: { role: 'admin', copyTo: ['app', 'tools'] } },
  });
  const [file, objects] = Object.entries(files).at(-1) ?? assert.fail();
  assert.equal(file, '97-secret-copies.yaml');
  assert.deepEqual(
    objects.map(({ kind, metadata }) => `${kind} ${metadata?.namespace}/${metadata?.name}`),
    [
      'Role app/holdfast-db',
      'RoleBinding app/holdfast-db',
      'Role tools/holdfast-db',
      'RoleBinding tools/holdfast-db',
    ],
  );
  const secrets = { apiGroups: [''], resources: ['secrets'] };
  assert.deepEqual(objects[0]?.['rules'], [
    { ...secrets, verbs: ['create'] },
    {
      ...secrets,
      verbs: ['get', 'watch', 'patch'],
      resourceNames: ['database-my-shop', 'account-ops'],
    },
  ]);
  assert.deepEqual(objects[1]?.['subjects'], [
    { kind: 'ServiceAccount', name: 'maintenance', namespace: 'db' },
  ]);
});
