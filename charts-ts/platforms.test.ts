import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import type { V1PodSpec, V1StatefulSet } from '@kubernetes/client-node';
import { settingsFrom } from '../common/config/settings.ts';
import { certifiedNames, CLUSTER_DOMAIN_VARIABLE } from '../common/deployment/kubernetes.ts';
import { connectionsFor } from './network.ts';
import { listening } from './pods.ts';
import { manifestsOf } from './synth.ts';

/** Settings that enable every optional component. */
const EVERYTHING = {
  databases: ['shop'],
  readers: { replicas: 1 },
  backup: { repository: 's3:store/backups' },
  restore: { repository: 'azure:backups:/' },
  edge: { tls: { secret: 'https' }, virtualIp: { enabled: true, address: '192.0.2.1' } },
};

const objectsOf = (settings: object): readonly V1StatefulSet[] =>
  Object.values(manifestsOf(settingsFrom([EVERYTHING, settings]))).flat() as V1StatefulSet[];

const podsOf = (settings: object): ReadonlyMap<string | undefined, V1PodSpec> =>
  new Map(
    objectsOf(settings).flatMap(({ metadata, spec }) =>
      spec?.template?.spec === undefined ? [] : [[metadata?.name, spec.template.spec]],
    ),
  );

test('with a custom cluster domain, no manifest mentions cluster.local', (t) => {
  const objects = objectsOf({ cluster: { domain: 'corp.example' } });
  assert.doesNotMatch(JSON.stringify(objects), /cluster\.local/);
  const containers = objects.flatMap(({ spec }) => spec?.template?.spec?.containers ?? []);
  const withDomain = containers.filter(({ env }) =>
    env?.some(({ name, value }) => name === CLUSTER_DOMAIN_VARIABLE && value === 'corp.example'),
  );
  assert.deepEqual(
    withDomain.map(({ name }) => name),
    ['operator', 'maintenance'],
  );
  process.env[CLUSTER_DOMAIN_VARIABLE] = 'corp.example';
  t.after(() => delete process.env[CLUSTER_DOMAIN_VARIABLE]);
  assert.ok(certifiedNames('shop').mysql.includes('*.mysql.shop.svc.corp.example'));
  assert.doesNotMatch(JSON.stringify(objectsOf({})), /corp\.example/);
});

test('all pods get the node selector, the tolerations and the pull secrets', () => {
  const pods = podsOf({
    imagePullSecrets: 'first,second',
    scheduling: {
      nodeSelector: 'pool=general,example.com/disk=ssd',
      tolerations: '[{"key":"team","value":7}]',
      mysql: {
        nodeSelector: { pool: 'database' },
        tolerations: [{ key: 'database', operator: 'Exists' }],
      },
    },
  });
  assert.equal(pods.size, 11);
  for (const [name, { imagePullSecrets, nodeSelector, tolerations = [] }] of pods) {
    const isMember = name === 'mysql';
    assert.deepEqual(imagePullSecrets, [{ name: 'first' }, { name: 'second' }], name);
    assert.deepEqual(nodeSelector, {
      pool: isMember ? 'database' : 'general',
      'example.com/disk': 'ssd',
      ...(['edge', 'keepalived'].includes(name) && { 'holdfast/private': 'yes' }),
    });
    assert.deepEqual(
      tolerations.filter(({ key }) => key?.startsWith('node.kubernetes.io/') !== true),
      [
        { key: 'team', value: '7' },
        ...(isMember || name === 'backup' ? [{ key: 'database', operator: 'Exists' }] : []),
      ],
    );
  }
});

test("the members, the backup pod and the readers share a CPU architecture, by affinity or by the members' selector", () => {
  const placed = (settings: object) =>
    [...podsOf(settings)].flatMap(([name, { affinity, nodeSelector }]) => {
      const [term] = affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
      const rule = term?.topologyKey ?? nodeSelector?.['kubernetes.io/arch'];
      return rule === undefined ? [] : [`${name} ${rule}`];
    });
  assert.deepEqual(placed({}), [
    'mysql kubernetes.io/arch',
    'backup kubernetes.io/arch',
    'reader kubernetes.io/arch',
  ]);
  assert.deepEqual(placed({ 'scheduling.mysql.nodeSelector': 'kubernetes.io/arch=arm64' }), [
    'mysql arm64',
    'backup arm64',
    'reader arm64',
  ]);
});

test('topology spread constraints never block a Redis pod from being scheduled, because two Redis volumes may be on the same node', () => {
  const constraints = podsOf({}).get('redis')?.topologySpreadConstraints;
  assert.deepEqual(
    constraints?.map((one) => one.whenUnsatisfiable),
    ['ScheduleAnyway', 'ScheduleAnyway'],
  );
});

test('the setting scheduling.zones=required does not force Redis pods, or nginx pods pinned to labeled nodes, into different zones', () => {
  const requiring = (settings: object): string =>
    [...podsOf(settings)]
      .filter(([, pod]) =>
        pod.topologySpreadConstraints?.some(
          (one) => one.topologyKey.endsWith('/zone') && one.whenUnsatisfiable === 'DoNotSchedule',
        ),
      )
      .map(([name]) => name)
      .join(' ');
  assert.equal(requiring({}), '');
  assert.equal(
    requiring({ 'scheduling.zones': 'required' }),
    'operator mysql gateway sentinel web',
  );
});

test('with the create.* settings off, the manifests have no Namespace, PriorityClass or NetworkPolicy', () => {
  const create = { namespace: false, priorityClasses: false, networkPolicies: false };
  const text = JSON.stringify(objectsOf({ create }));
  assert.doesNotMatch(text, /"Namespace"|"PriorityClass"|priorityClassName|"NetworkPolicy"/);
  for (const [name, pod] of podsOf({ create, scheduling: { priorityClass: 'high' } }))
    assert.equal(pod.priorityClassName, 'high', name);
});

test('with cluster.assignsUserIds, no pod except keepalived specifies a Unix user or group ID', () => {
  const naming = [...podsOf({ cluster: { assignsUserIds: true } })].filter(([, pod]) =>
    /"(?:runAsUser|runAsGroup|fsGroup)"/.test(JSON.stringify(pod)),
  );
  assert.deepEqual(
    naming.map(([name]) => name),
    ['keepalived'],
  );
});

test('the NetworkPolicies allow the common API server and DNS ports, and allow cloud identity ports only when a cloud ServiceAccount is set', () => {
  const portsTo = (server: string, settings: object): readonly number[] => [
    ...new Set(
      connectionsFor(settingsFrom([EVERYTHING, settings]))
        .filter(({ to }) => to === server)
        .map(({ port }) => port),
    ),
  ];
  assert.deepEqual(portsTo('api-server', {}), [443, 6443, 8443, 16_443]);
  assert.deepEqual(portsTo('api-server', { 'cluster.apiServerPorts': '443,7443' }), [443, 7443]);
  assert.deepEqual(portsTo('name-server', {}), [53, 5353]);
  assert.deepEqual(portsTo('identity-provider', {}), []);
  assert.deepEqual(
    portsTo('identity-provider', { 'backup.serviceAccount': 'cloud' }),
    [443, 80, 988],
  );
});

test('the MySQL pods run as restore.serviceAccount only while restore.repository is set', () => {
  const restore = { serviceAccount: 'restorer' };
  assert.equal(podsOf({ restore }).get('mysql')?.serviceAccountName, 'restorer');
  assert.match(JSON.stringify(objectsOf({ restore })), /"azure.workload.identity\/use":"true"/);
  assert.doesNotMatch(
    JSON.stringify(objectsOf({ restore: { ...restore, repository: '' } })),
    /"restorer"/,
  );
});

test('a program listens on IPv6 only in a pod with an IPv6 address', () => {
  const [shell = '', ...args] = listening(['printenv', 'HOST'], []).command ?? [];
  const hostIn = (POD_IP: string): string =>
    execFileSync(shell, args, {
      env: { ...process.env, HOST: '0.0.0.0', POD_IP },
      encoding: 'utf8',
    });
  assert.equal(hostIn('192.0.2.1'), '0.0.0.0\n');
  assert.equal(hostIn('2001:db8::1'), '::\n');
});

const REFUSED: readonly (readonly [string, unknown, RegExp])[] = [
  ['cluster.domain', 'cluster.local.', /without a trailing dot/],
  ['cluster.apiServerPorts', 'https', /a list of ports/],
  ['cluster.apiServerPorts', [], /a list of ports/],
  ['imagePullSecrets', ['My Secret'], /a list of names of Secrets/],
  ['scheduling.nodeSelector', 'pool', /a map of Kubernetes labels/],
  ['scheduling.nodeSelector', { pool: 'two words' }, /a map of Kubernetes labels/],
  ['edge.serviceAnnotations', { 'no spaces': 'x' }, /a map of Kubernetes annotations/],
  ['scheduling.tolerations', '[{key: x}]', /not valid JSON/],
  ['scheduling.tolerations', 'dedicated', /a list of tolerations/],
  ['scheduling.tolerations', [{ key: 'x', efect: 'NoSchedule' }], /a list of tolerations/],
  ['scheduling.tolerations', [{ value: 'x' }], /needs a key/],
  ['scheduling.tolerations', [{ key: 'x', operator: 'Exists', value: 'y' }], /has no value/],
  ['scheduling.tolerations', [{ key: 'x', tolerationSeconds: 5 }], /needs effect: NoExecute/],
];

test('settings validation rejects values that would produce invalid Kubernetes manifests', () => {
  for (const [path, value, message] of REFUSED)
    assert.throws(() => settingsFrom([{ [path]: value }]), message, path);
});

test('values in edge.serviceAnnotations may contain commas, both in a map and in a key=value list', () => {
  for (const given of [{ subnets: 'a,b', internal: true }, 'subnets=a,b,internal=true']) {
    const { edge } = settingsFrom([{ 'edge.serviceAnnotations': given }]);
    assert.deepEqual(edge.serviceAnnotations, { subnets: 'a,b', internal: 'true' });
  }
});
