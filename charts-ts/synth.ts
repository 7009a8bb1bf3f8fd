import type { V1Namespace, V1PriorityClass } from '@kubernetes/client-node';
import { ApiObject, App, Chart, JsonPatch, YamlOutputType } from 'cdk8s';
import type { Construct } from 'constructs';
import { APP, LABELS } from '../common/kubernetes.ts';
import type { Settings } from '../config/settings.ts';
import { backup } from './components/backup.ts';
import { edge, edgeFiles } from './components/edge.ts';
import { gateway } from './components/gateway.ts';
import { monitoring } from './components/monitoring.ts';
import { mysql, mysqlFiles } from './components/mysql.ts';
import { operator, operatorAccount } from './components/operator.ts';
import { redis, redisFiles } from './components/redis.ts';
import { virtualIp } from './components/virtual-ip.ts';
import { web } from './components/web.ts';
import { connectionsInUse, isForApi } from './database-only.ts';
import { memberHostsConfig, memberServices } from './member-hosts.ts';
import { policiesFor } from './network.ts';
import { configMap, type Manifest } from './objects.ts';
import { priorityOf } from './scheduling.ts';

/** Every installation has one of them as its first file. */
export const FIRST_FILES: readonly string[] = ['00-namespace.yaml', '10-accounts.yaml'];

const CLUSTER_SCOPED = new Set(['Namespace', 'PriorityClass', 'ClusterRole', 'ClusterRoleBinding']);

/** The objects of all files, in the order in which they are applied. */
const filesOf = (settings: Settings): Readonly<Record<string, readonly Manifest[]>> => ({
  '00-namespace': [namespace(settings), ...priorities(settings)],
  '10-accounts': operatorAccount(settings),
  '20-settings': [
    configMap('mysql', mysqlFiles(settings)),
    configMap('redis', redisFiles(settings)),
    configMap('edge', edgeFiles(settings)),
    memberHostsConfig(settings),
  ],
  // Before any pod looks the members up: DNS also caches that a name does not exist.
  '30-network': [
    ...policiesFor(connectionsInUse(settings), settings.gateway.clients),
    ...memberServices(),
  ],
  // Before the others: it creates the Secrets that they wait for. No manifest names those, so
  // that no apply can change them.
  '40-operator': operator(settings),
  '50-mysql': [...mysql(settings), ...backup(settings)],
  '55-gateway': gateway(settings),
  '60-redis': redis(settings),
  '70-web': web(settings),
  '80-edge': edge(settings),
  ...(settings.edge.virtualIp.enabled && !settings.databaseOnly
    ? { '90-virtual-ip': virtualIp(settings) }
    : {}),
  // Last: without the Prometheus Operator, kubectl rejects its kinds.
  '95-monitoring': monitoring(settings),
});

/** The kinds of object that a setting below `create` leaves out. */
const OPTIONAL_KINDS: Readonly<Record<string, keyof Settings['create']>> = {
  Namespace: 'namespace',
  PriorityClass: 'priorityClasses',
  NetworkPolicy: 'networkPolicies',
};

function isWanted({ create, databaseOnly }: Settings, manifest: Manifest): boolean {
  const setting = OPTIONAL_KINDS[manifest.kind];
  return (setting === undefined || create[setting]) && !(databaseOnly && isForApi(manifest));
}

/**
 * Creates all objects of an installation.
 * @param scopeOf returns the parent for the objects of one file, such as `50-mysql`
 */
export function addObjects(settings: Settings, scopeOf: (file: string) => Construct): void {
  for (const [file, all] of Object.entries(filesOf(settings))) {
    const manifests = all.filter((manifest) => isWanted(settings, manifest));
    if (manifests.length === 0) continue;
    const scope = scopeOf(file);
    for (const manifest of manifests) {
      const { name, labels } = manifest.metadata ?? {};
      const object = new ApiObject(scope, `${manifest.kind}-${name}`, {
        ...manifest,
        metadata: {
          namespace: settings.namespace,
          ...manifest.metadata,
          labels: { [LABELS.name]: APP, ...labels },
        },
      });
      // Left unset, the namespace would be that of the user's chart.
      if (CLUSTER_SCOPED.has(manifest.kind)) {
        object.addJsonPatch(JsonPatch.remove('/metadata/namespace'));
      }
    }
  }
}

function appOf(settings: Settings, outdir?: string): App {
  const app = new App({
    ...(outdir === undefined ? {} : { outdir }),
    outputFileExtension: '.yaml',
    yamlOutputType: YamlOutputType.FILE_PER_CHART,
  });
  addObjects(settings, (file) => new Chart(app, file));
  return app;
}

/** All objects by file, as plain JSON. */
export const manifestsOf = (settings: Settings): Readonly<Record<string, readonly unknown[]>> =>
  Object.fromEntries(
    appOf(settings).charts.map((chart) => [`${chart.node.id}.yaml`, chart.toJson() as unknown[]]),
  );

/** Writes all files into a folder, which must exist. */
export const writeManifests = (settings: Settings, folder: string): void =>
  appOf(settings, folder).synth();

/** The namespace. It admits no pod that asks for rights on its node. */
function namespace({ namespace: name }: Settings): Manifest {
  const labels = Object.fromEntries(
    ['enforce', 'audit', 'warn'].map((mode) => [
      `pod-security.kubernetes.io/${mode}`,
      'restricted',
    ]),
  );
  return { apiVersion: 'v1', kind: 'Namespace', metadata: { name, labels } } satisfies V1Namespace;
}

/** On a full node, pods with a higher priority replace others. */
const priorities = (settings: Settings): readonly Manifest[] =>
  [
    {
      metadata: { name: priorityOf(settings, 'mysql') },
      value: 100_000,
      description: 'MySQL and the operator of holdfast',
    },
    {
      metadata: { name: priorityOf(settings, 'web') },
      value: 50_000,
      description: 'Redis, the API and nginx of holdfast',
    },
  ].map(
    (one) =>
      ({
        apiVersion: 'scheduling.k8s.io/v1',
        kind: 'PriorityClass',
        ...one,
      }) satisfies V1PriorityClass,
  );
