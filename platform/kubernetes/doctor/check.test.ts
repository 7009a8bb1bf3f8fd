import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { V1Node } from '@kubernetes/client-node';
import { manifestsOf } from '../../../charts-ts/synth.ts';
import { settingsFrom } from '../../../common/config/settings.ts';
import { checkPods } from './check-pods.ts';
import { checkClaims } from './check-storage.ts';
import { checkCluster } from './check.ts';
import { workloadsIn, type KubernetesObject } from './objects.ts';
import type { Cluster } from './observe.ts';
import { neededPermissions } from './permissions.ts';

/*
 * Runs doctor's checks on the real manifests and simulated Kubernetes clusters. This covers
 * configurations that the real test cluster cannot provide.
 */

const manifests = (settings: object = {}) =>
  Object.values(manifestsOf(settingsFrom([settings]))).flat() as KubernetesObject[];

const node = (name: string, zone?: string, spec: V1Node['spec'] = {}): V1Node => ({
  metadata: {
    name,
    labels: {
      'holdfast/edge': 'yes',
      'holdfast/private': 'yes',
      ...(zone !== undefined && { 'topology.kubernetes.io/zone': zone }),
    },
  },
  spec,
  status: {
    conditions: [{ type: 'Ready', status: 'True' }],
    allocatable: { cpu: '4', memory: '8Gi' },
  },
});
const storageClass = (isDefault: boolean, allowVolumeExpansion: boolean) => ({
  value: [
    {
      metadata: {
        name: 'gp3',
        annotations: { 'storageclass.kubernetes.io/is-default-class': String(isDefault) },
      },
      provisioner: 'example.com/csi',
      allowVolumeExpansion,
    },
  ],
});
const apiServer = (port: number, addressType = 'IPv4') => ({
  value: { addressType, endpoints: [], ports: [{ port }] },
});

/** Runs the checks, and returns one line for each finding that is not `ok`. */
function problems(change: Partial<Cluster>, settings: object = {}): string {
  const value: Cluster = {
    version: 'v1.33.1-eks-1',
    basis: 'settings',
    objects: manifests(settings),
    denied: { value: { install: [], operate: [] } },
    nodes: { value: [node('a', 'east'), node('b', 'west'), node('c', 'north')] },
    tenants: { value: [] },
    storageClasses: storageClass(true, true),
    apiGroups: { value: ['apps'] },
    apiServer: apiServer(443),
    domain: { value: 'cluster.local' },
    nodePorts: { value: new Map([['holdfast/edge', [30_080]]]) },
    secrets: { value: [] },
    absent: { value: [] },
    kindHost: undefined,
    management: undefined,
    installation: { value: undefined },
    ...change,
  };
  return checkCluster({ namespace: 'holdfast', context: 'test', cluster: { value } })
    .findings.filter(({ result }) => result !== 'ok')
    .map(({ result, check, cause, remedy }) => `${result} ${check}: ${cause} ${remedy}`)
    .join('\n');
}

test('doctor reports no problems for a cluster that meets all requirements', () =>
  assert.equal(problems({}), ''));

test('on nodes that are not private, nginx runs behind a NodePort only with tokens', () => {
  const nodes = { value: ['a', 'b', 'c'].map((name) => node(name, name)) };
  for (const { metadata } of nodes.value) delete metadata.labels['holdfast/private'];
  assert.match(problems({ nodes }), /^error nodes: edge can run on 0 of 3 nodes.* Set api\.auth/m);
  assert.doesNotMatch(problems({ nodes }, { api: { auth: 'all', tokensSecret: 'a' } }), /nodes:/);
});

test('doctor warns about nodes with several CPU architectures, unless a selector chooses one', () => {
  const nodes = { value: ['a', 'b', 'c', 'd'].map((name) => node(name, name)) };
  for (const { metadata } of nodes.value)
    metadata.labels['kubernetes.io/arch'] = metadata.name === 'd' ? 'arm64' : 'amd64';
  assert.match(
    problems({ nodes }),
    /^warning nodes: .* several CPU architectures \(amd64, arm64\)/m,
  );
  assert.equal(problems({ nodes }, { 'scheduling.nodeSelector': 'kubernetes.io/arch=amd64' }), '');
});

const tainted = { taints: [{ key: 'dedicated', value: 'db', effect: 'NoSchedule' }] };
for (const [title, change, setting, value] of [
  [
    'OpenShift',
    { apiGroups: { value: ['security.openshift.io'] } },
    'cluster.assignsUserIds',
    true,
  ],
  ['another API server port', { apiServer: apiServer(9443) }, 'cluster.apiServerPorts', '443,9443'],
  ['another cluster domain', { domain: { value: 'k8s.example' } }, 'cluster.domain', 'k8s.example'],
  [
    'a node port in use',
    { nodePorts: { value: new Map([['shop/web', [30_080]]]) } },
    'edge.nodePort',
    30_081,
  ],
  [
    'tainted nodes',
    { nodes: { value: ['a', 'b', 'c'].map((name) => node(name, name, tainted)) } },
    'scheduling.tolerations',
    [{ key: 'dedicated', value: 'db' }],
  ],
] as const) {
  test(`${title}: doctor reports an error that suggests changing ${setting}, and that change resolves it`, () => {
    assert.match(problems(change), new RegExp(`^error .*${setting}`));
    assert.equal(problems(change, { [setting]: value }), '');
  });
}

test('doctor warns if the nodes span only two zones, and reports an error instead with scheduling.zones=required', () => {
  const nodes = { value: [node('a', 'east'), node('b', 'west'), node('c', 'west')] };
  assert.match(problems({ nodes }), /^warning zones: .* in 2 zones \(east, west\)/);
  assert.match(problems({ nodes }, { 'scheduling.zones': 'required' }), /^error zones/);
  assert.equal(problems({ nodes: { value: [node('a'), node('b'), node('c')] } }), '');
});

test('doctor warns when cordoning a node leaves fewer schedulable nodes than MySQL members', () => {
  const nodes = { value: [node('a'), node('b'), node('c', undefined, { unschedulable: true })] };
  assert.match(problems({ nodes }), /^warning nodes: mysql can run on 2 of 3 nodes.* 1 cordoned/);
});

test("doctor subtracts the pods of other namespaces from a node's free capacity, but not the installation's own pods", () => {
  const tenants = (namespace: string) => ({
    value: [{ node: 'a', namespace, cpu: ['3', '700m'], memory: [] }],
  });
  assert.match(
    problems({ tenants: tenants('shop') }),
    /^warning capacity: A mysql pod .* no room for 1 of 3/,
  );
  assert.equal(problems({ tenants: tenants('holdfast') }), '');
});

test('doctor reports an error if there is no default StorageClass, or if storage.growTo is set but the StorageClass cannot expand volumes', () => {
  assert.match(
    problems({ storageClasses: storageClass(false, true) }),
    /^error storage-class: .* no default .* one of: gp3/,
  );
  const storageClasses = storageClass(true, false);
  assert.match(problems({ storageClasses }), /^warning storage-class/);
  assert.match(
    problems({ storageClasses }, { 'mysql.storage.growTo': '9Gi' }),
    /^error storage-class: .*mysql\.storage\.growTo=9Gi has no effect/,
  );
});

test('doctor reports an unsupported Kubernetes version, an IPv6 cluster and a missing backup Secret', () => {
  assert.match(problems({ version: 'v1.26.9' }), /^error version/);
  assert.match(problems({ apiServer: apiServer(443, 'IPv6') }), /^warning ip-family/);
  assert.match(
    problems({}, { 'backup.repository': 's3:https://s3.example/b' }),
    /^warning secrets: The Secret holdfast-backup/,
  );
});

test('doctor derives the RBAC permissions needed for an install from the manifests, and names each resource in the plural', () => {
  const { install } = neededPermissions(manifests(), 'holdfast');
  const names = new Set(
    install.map(({ group, resource, namespace }) => `${resource}.${group} ${namespace}`),
  );
  for (const name of [
    'priorityclasses.scheduling.k8s.io undefined',
    'networkpolicies.networking.k8s.io holdfast',
    'services. holdfast',
  ])
    assert.ok(names.has(name), name);
});

test('doctor reports an OOM kill as an error while the container is down, and as a warning once the container is ready again', () => {
  const judged = (ready: boolean) => {
    const lastState = { terminated: { exitCode: 137, reason: 'OOMKilled' } };
    const pod = {
      metadata: { name: 'sentinel-0', labels: { 'app.kubernetes.io/component': 'sentinel' } },
      spec: { containers: [] },
      status: {
        conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }],
        containerStatuses: [
          { name: 'sentinel', image: '', imageID: '', ready, restartCount: 2, lastState },
        ],
      },
    };
    return checkPods([pod], { events: [], logs: new Map() }).map(
      ({ result, remedy }) => `${result}: ${remedy}`,
    );
  };
  assert.deepEqual(judged(false), ['error: Raise redis.sentinelResources.memory.']);
  assert.deepEqual(judged(true), ['warning: Raise redis.sentinelResources.memory.']);
});

test('doctor warns about an unfinished volume expansion until the volume has the requested size', () => {
  const workloads = workloadsIn(manifests({ 'mysql.storage.growTo': '5Gi' }));
  const judged = (requested: string, capacity: string, types: readonly string[] = []) => {
    const claim = {
      metadata: { name: 'data-mysql-1', labels: { 'app.kubernetes.io/component': 'mysql' } },
      spec: { resources: { requests: { storage: requested } } },
      status: {
        phase: 'Bound',
        capacity: { storage: capacity },
        conditions: types.map((type) => ({ type, status: 'True' })),
      },
    };
    return checkClaims([claim], workloads, [])
      .map(({ result, remedy }) => `${result}: ${remedy}`)
      .join();
  };
  assert.match(judged('2Gi', '2Gi'), /^warning: The operator retries/);
  assert.match(judged('5Gi', '2Gi'), /^warning: Wait for the storage driver/);
  assert.match(judged('5Gi', '2Gi', ['FileSystemResizePending']), /restart of the pod mysql-1:/);
  assert.equal(judged('5Gi', '5Gi'), 'ok: null');
});
