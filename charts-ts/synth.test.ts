import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { V1Deployment, V1PodSpec, V1StatefulSet } from '@kubernetes/client-node';
import { parse, stringify } from 'yaml';
import { DEFAULTS, settingsFrom, type Settings } from '../common/config/settings.ts';
import { ANNOTATIONS } from '../common/deployment/kubernetes.ts';
import { forbiddenChanges } from './changes.ts';
import { manifestsOf } from './synth.ts';

type Workload = V1Deployment | V1StatefulSet;

const all = (settings = DEFAULTS) =>
  Object.values(manifestsOf(settings)).flat() as readonly {
    readonly kind: string;
    readonly metadata: { readonly name: string; readonly namespace?: string };
  }[];
/** Deployments and StatefulSets by name. */
const workloads = (settings?: Settings): ReadonlyMap<string, Workload> =>
  new Map(
    all(settings)
      .filter(({ kind }) => kind === 'Deployment' || kind === 'StatefulSet')
      .map((one) => [one.metadata.name, one as Workload]),
  );
const podOf = (workload: Workload | undefined): V1PodSpec =>
  workload?.spec?.template.spec ?? assert.fail('no pod');
const setting = (path: string, value: unknown): Settings => settingsFrom([{ [path]: value }]);
/** The pods of an installation with backup and restore enabled. */
const pods = [
  ...workloads(
    settingsFrom([
      { backup: { repository: 's3:store/backups' }, restore: { repository: 's3:store/backups' } },
    ]),
  ).values(),
].map(podOf);
const containers = pods.flatMap(({ initContainers = [], containers: others }) => [
  ...initContainers,
  ...others,
]);

/**
 * Renders the documents for a snapshot, without script bodies and checksums, which would only add
 * noise.
 */
function readable(documents: readonly unknown[]): string {
  const texts = documents.map((one) => stringify(one, { lineWidth: 0, sortMapEntries: true }));
  // Objects that differ only in the ordinal of their own name, such as the pods' Services, appear once.
  const ordinalName = (text: string): string | undefined => /^ {2}name: (\w+-\d)$/m.exec(text)?.[1];
  const groups = Map.groupBy(texts, (text) => text.replaceAll(ordinalName(text) ?? 'NAME', 'NAME'));
  return [...groups]
    .map(([text, same]) =>
      same.length === 1 ? same.join('') : `# NAME: ${same.map(ordinalName).join(', ')}\n${text}`,
    )
    .join('---\n')
    .replaceAll(/^( {2}[\w.-]+\.sh): \|\n(?:(?: {4}.*)?\n)*/gm, '$1: (charts-ts/scripts)\n')
    .replaceAll(new RegExp(`(${ANNOTATIONS.checksum}): .*`, 'g'), '$1: (digest)');
}

test('the manifests match snapshots/ (--test-update-snapshots updates them)', (t) => {
  for (const [file, documents] of Object.entries(manifestsOf(DEFAULTS))) {
    t.assert.fileSnapshot(readable(documents), join(import.meta.dirname, 'snapshots', file), {
      serializers: [(text: unknown) => String(text)],
    });
  }
});

/* The following invariants must hold even when the snapshots are updated. */

test('every container meets the restricted Pod Security Standard', () => {
  for (const { securityContext } of pods) {
    assert.equal(securityContext?.runAsNonRoot, true);
    assert.ok((securityContext.runAsUser ?? 0) > 0);
    assert.deepEqual(securityContext.seccompProfile, { type: 'RuntimeDefault' });
  }
  const locked = {
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    readOnlyRootFilesystem: true,
  };
  for (const { name, securityContext } of containers) {
    assert.deepEqual(securityContext, locked, name);
  }
});

test('every container has a memory limit, no CPU limit, and the pull policy IfNotPresent', () => {
  const [reconciler] = podOf(workloads().get('maintenance')).containers;
  assert.equal(reconciler?.resources?.limits?.['memory'], '2304Mi');
  for (const { name, image, resources, imagePullPolicy } of containers) {
    assert.deepEqual(Object.keys(resources?.limits ?? {}), ['memory'], name);
    const isAtLimit = resources?.requests?.['memory'] === resources?.limits?.['memory'];
    const canBurst =
      image === 'mysql:9.7' || name === 'sync-proxy' || resources?.limits?.['memory'] === '2304Mi';
    assert.equal(isAtLimit, !canBurst, name);
    assert.equal(imagePullPolicy, 'IfNotPresent');
  }
});

test("with binary log compression, lowering MySQL's memory limit sets max_binlog_cache_size, so that oversized transactions are refused", () => {
  const withOptions = (burstMemoryMiB: number, config: object): Settings =>
    settingsFrom([{ mysql: { burstMemoryMiB, config } }]);
  const lowered = withOptions(650, { 'loose-binlog-transaction-compression': true });
  const [mysql] = podOf(workloads(lowered).get('mysql')).containers;
  assert.equal(mysql?.resources?.limits?.['memory'], '1418Mi');
  assert.match(JSON.stringify(all(lowered)), /max_binlog_cache_size = 200M/);
  for (const unlimited of [
    DEFAULTS,
    withOptions(650, {}),
    withOptions(650, { binlog_transaction_compression: false }),
    withOptions(3328, { binlog_transaction_compression: true }),
  ])
    assert.doesNotMatch(JSON.stringify(all(unlimited)), /max_binlog_cache_size/);
});

test('only the operator and the reconciler mount a ServiceAccount token', () => {
  const withToken = pods.filter((pod) => pod.automountServiceAccountToken !== false);
  assert.deepEqual(
    withToken.map((pod) => pod.serviceAccountName),
    ['operator', 'maintenance'],
  );
});

test('withdrawn-orphan: the pod selectors of Deployments and StatefulSets use no label that the operator changes', () => {
  for (const { spec } of workloads().values())
    assert.deepEqual(Object.keys(spec?.selector.matchLabels ?? {}).toSorted(), [
      'app.kubernetes.io/component',
      'app.kubernetes.io/name',
    ]);
});

test('scalable workloads omit spec.replicas, so that kubectl apply does not undo manual scaling', () => {
  for (const name of ['web', 'edge', 'redis', 'sentinel'])
    assert.equal((workloads().get(name) ?? assert.fail(name)).spec?.replicas, undefined);
});

test('the manifests do not define the Secrets, ConfigMap and Lease that the operator manages', () => {
  const owned = [
    'holdfast-passwords',
    'holdfast-tls',
    'holdfast-state',
    'holdfast-history',
    'holdfast-operator',
  ];
  assert.deepEqual(
    all().filter(({ metadata }) => owned.includes(metadata.name)),
    [],
  );
});

test('every pod that connects to MySQL has the members in its hosts file', () => {
  const connecting = pods
    .flatMap((pod) => pod.containers)
    .filter(({ env = [] }) =>
      env.some(({ name }) => name === 'MYSQL_MEMBERS' || name === 'MEMBERS'),
    );
  assert.deepEqual(
    connecting
      .filter(({ volumeMounts = [] }) =>
        volumeMounts.some(({ mountPath }) => mountPath === '/etc/hosts'),
      )
      .map(({ name }) => name),
    ['operator', 'migrations', 'mysql', 'sync-proxy', 'backup', 'gateway', 'web'],
  );
  assert.equal(connecting.length, 7);
});

test('the manifests contain commands that read the passwords, never the passwords themselves', () => {
  const passwords = [...JSON.stringify(all()).matchAll(/IDENTIFIED BY '(.*?)'/g)];
  assert.equal(passwords.length, 7);
  for (const [, password = ''] of passwords) {
    assert.match(password, /^\$\((password (holdfast_[a-z]+|root)|cat \\"\$file\\")\)$/);
  }
});

test('a changed setting rolls out only the pods that use it', () => {
  const rolled = (path: string, value: unknown): readonly string[] => {
    const after = workloads(setting(path, value));
    return [...workloads()]
      .filter(
        ([name, { spec }]) =>
          JSON.stringify(spec?.template) !== JSON.stringify(after.get(name)?.spec?.template),
      )
      .map(([name]) => name);
  };
  assert.deepEqual(rolled('edge.cacheSeconds', 5), ['edge']);
  assert.deepEqual(rolled('mysql.bufferPoolMiB', 200), ['mysql']);
  assert.deepEqual(rolled('redis.maxMemoryMiB', 32), ['redis']);
  for (const count of ['web.replicas', 'edge.replicas', 'redis.replicas', 'redis.sentinels'])
    assert.deepEqual(rolled(count, 5), [], count);
  assert.deepEqual(rolled('edge.nodePort', 30_100), []);
  assert.deepEqual(rolled('images.holdfast', 'holdfast:2'), [
    'operator',
    'maintenance',
    'mysql',
    'backup',
    'gateway',
    'web',
  ]);
});

test('every object is in the configured namespace or, if cluster-scoped, named after that namespace', () => {
  const elsewhere = all(setting('namespace', 'elsewhere'));
  for (const { kind, metadata } of elsewhere) {
    if (kind === 'Namespace') assert.equal(metadata.name, 'elsewhere');
    else if (kind === 'PriorityClass') assert.match(metadata.name, /^elsewhere-/);
    else assert.equal(metadata.namespace, 'elsewhere', `${kind}/${metadata.name}`);
  }
  assert.doesNotMatch(JSON.stringify(elsewhere), /holdfast\.svc/);
});

test('without a NodePort, nginx pods run on any node', () => {
  assert.ok(podOf(workloads().get('edge')).affinity?.nodeAffinity !== undefined);
  const tokens = { api: { auth: 'all', tokensSecret: 'tokens' } };
  for (const layer of [
    { 'edge.service': 'ClusterIP' },
    { 'edge.service': 'LoadBalancer', ...tokens },
  ]) {
    const { affinity, nodeSelector } = podOf(workloads(settingsFrom([layer])).get('edge'));
    assert.deepEqual([affinity, nodeSelector], [undefined, undefined]);
  }
});

test('if a setting would change an immutable StatefulSet field, the error names that setting', () => {
  const changes = (path: string, value: unknown, more: object = {}): readonly string[] =>
    forbiddenChanges(all(), all(settingsFrom([{ [path]: value }, more])));
  assert.deepEqual(changes('mysql.storage.size', '4Gi'), [
    'mysql.storage.size: this StatefulSet field is immutable, and cannot change from "2Gi" to "4Gi"',
  ]);
  assert.deepEqual(changes('redis.storage.class', 'fast'), [
    'redis.storage.class: this StatefulSet field is immutable, and cannot change from "" to "fast"',
  ]);
  assert.deepEqual(changes('mysql.bufferPoolMiB', 64), []);
  assert.deepEqual(changes('mysql.storage.size', '4Gi', { namespace: 'elsewhere' }), []);
});

test("kind-config.yaml maps host ports 8000 and 8001 to nginx's NodePort on two nodes", () => {
  interface Node {
    readonly role: string;
    readonly labels?: Readonly<Record<string, string>>;
    readonly extraPortMappings?: readonly object[];
  }
  const text = readFileSync(join(import.meta.dirname, '../kind-config.yaml'), 'utf8');
  const { nodes } = parse(text) as { readonly nodes: readonly Node[] };
  const published = nodes
    .filter(
      ({ labels }) => labels?.['holdfast/edge'] === 'yes' && labels['holdfast/private'] === 'yes',
    )
    .flatMap(({ extraPortMappings = [] }) => extraPortMappings);
  assert.deepEqual(
    published,
    [8000, 8001].map((hostPort) => ({
      containerPort: DEFAULTS.edge.nodePort,
      hostPort,
      listenAddress: '127.0.0.1',
      protocol: 'TCP',
    })),
  );
  assert.equal(nodes.filter(({ role }) => role === 'worker').length, 3);
});

test('with redis.layer set to double or sharded, the Sentinel StatefulSet has zero replicas', () => {
  for (const [layer, servers] of [
    ['double', 2],
    ['sharded', 3],
  ] as const) {
    const changed = workloads(setting('redis.layer', layer));
    const redis = changed.get('redis');
    assert.equal(redis?.metadata?.annotations?.['holdfast/initial-replicas'], String(servers));
    assert.equal(changed.get('sentinel')?.spec?.replicas, 0);
    assert.deepEqual(
      podOf(redis).containers.map(({ name }) => name),
      ['redis'],
    );
    const env = new Map(
      podOf(changed.get('web')).containers[0]?.env?.map(({ name, value }) => [name, value]),
    );
    assert.equal(env.get('CACHE'), layer);
    assert.equal(env.get('REDIS_SENTINELS'), undefined);
    const named = Array.from(
      { length: servers },
      (_, index) => `redis-${index}.holdfast.svc.cluster.local:6379`,
    );
    assert.deepEqual(env.get('REDIS_SERVERS')?.split(','), named);
  }
});
