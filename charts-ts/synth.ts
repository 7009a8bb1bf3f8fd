import type { V1Namespace, V1PriorityClass } from '@kubernetes/client-node';
import { ApiObject, App, Chart, JsonPatch, YamlOutputType } from 'cdk8s';
import type { Construct } from 'constructs';
import type { Settings } from '../common/config/settings.ts';
import { NEVER_DELETED, NEVER_SUBSTITUTED } from '../common/deployment/gitops.ts';
import { APP, LABELS } from '../common/deployment/kubernetes.ts';
import { SHARD_OF_LABEL, furtherShards } from '../common/deployment/shard-names.ts';
import { backup } from './components/backup.ts';
import { edge, edgeFiles } from './components/edge.ts';
import { gateway } from './components/gateway.ts';
import { maintenance, maintenanceRules } from './components/maintenance.ts';
import { monitoring } from './components/monitoring.ts';
import { mysql, mysqlFiles } from './components/mysql.ts';
import { operator, OPERATOR_RULES } from './components/operator.ts';
import { reader } from './components/reader.ts';
import { redis, redisFiles } from './components/redis.ts';
import { secretCopies } from './components/secret-copies.ts';
import { shardAccess } from './components/shard-access.ts';
import { virtualIp } from './components/virtual-ip.ts';
import { web } from './components/web.ts';
import { connectionsInUse, isForApi } from './database-only.ts';
import { memberHostsConfig, memberServices } from './member-hosts.ts';
import { policiesFor } from './network.ts';
import { configMap, withPodMetadata, type Manifest } from './objects.ts';
import { account } from './rbac.ts';
import { recordedSettings } from './recorded-settings.ts';
import { priorityOf } from './scheduling.ts';
import { gatewayVariables, shardSettings } from './shard-settings.ts';

/**
 * The possible names of the first manifest file. `holdfast synth` uses them to recognize a
 * directory as its own output.
 */
export const FIRST_FILES: readonly string[] = ['00-namespace.yaml', '10-accounts.yaml'];

const CLUSTER_SCOPED = new Set(['Namespace', 'PriorityClass', 'ClusterRole', 'ClusterRoleBinding']);

type Files = Readonly<Record<string, readonly Manifest[]>>;

/** The file with the objects in the applications' namespaces. They all have the same name. */
const COPIES_FILE = '97-secret-copies';

/** The name of the file with all objects of an additional shard, except its monitoring objects. */
export const shardFile = (shard: number): string => `35-shard-${shard}`;

/**
 * The objects of one namespace, by file.
 * @param shard the shard number of the namespace's MySQL cluster
 * @param isSharded whether the API's rows are spread over several shards
 * @param installation the settings of shard 0
 */
const filesOf = (
  settings: Settings,
  shard: number,
  isSharded: boolean,
  installation = settings,
): Files => ({
  '00-namespace': [namespace(settings), ...priorities(settings)],
  '10-accounts': [
    ...account('operator', settings.namespace, OPERATOR_RULES),
    ...(shard > 0 ? [] : account('maintenance', settings.namespace, maintenanceRules(settings))),
  ],
  '20-settings': [
    configMap('mysql', mysqlFiles(settings)),
    configMap('redis', redisFiles(settings)),
    configMap('edge', edgeFiles(settings)),
    memberHostsConfig(settings),
    ...(shard > 0 ? [] : [recordedSettings(settings)]),
  ],
  // The members' Services must exist before any pod resolves them, because DNS caches negative
  // results.
  '30-network': [
    ...policiesFor(connectionsInUse(settings), settings.gateway.clients),
    ...memberServices(),
  ],
  // The operator is applied before the other workloads, because it creates the Secrets that those
  // workloads need to start. The Secrets are in no manifest, so `kubectl apply` can never overwrite
  // them.
  '40-operator': [
    ...operator(settings, isSharded ? shard : undefined, gatewayVariables(installation, shard)),
    ...(shard > 0 ? [] : [maintenance(settings)]),
  ],
  '50-mysql': [
    ...mysql(settings, shard > 0 ? installation.restore : undefined),
    ...backup(settings),
  ],
  '55-gateway': shard > 0 ? [] : gateway(settings),
  '57-reader': reader(settings),
  '60-redis': redis(settings),
  '70-web': web(settings),
  '80-edge': edge(settings),
  ...(settings.edge.virtualIp.enabled && !settings.databaseOnly
    ? { '90-virtual-ip': virtualIp(settings) }
    : {}),
  // Applied late, because kubectl rejects these kinds if the Prometheus Operator is not installed.
  '95-monitoring': monitoring(settings),
  // Applied last, because the applications' namespaces may not exist yet.
  [COPIES_FILE]: secretCopies(settings),
});

/** The kinds of object that can be omitted, each with its setting under `create`. */
const OPTIONAL_KINDS: Readonly<Record<string, keyof Settings['create']>> = {
  Namespace: 'namespace',
  PriorityClass: 'priorityClasses',
  NetworkPolicy: 'networkPolicies',
};

function isWanted({ create, databaseOnly }: Settings, manifest: Manifest): boolean {
  const setting = OPTIONAL_KINDS[manifest.kind];
  return (setting === undefined || create[setting]) && !(databaseOnly && isForApi(manifest));
}

/** Omits the objects that the settings disable, and adds the namespace and labels to the rest. */
const complete = (
  settings: Settings,
  manifests: readonly Manifest[],
  labels: Record<string, string> = {},
): readonly Manifest[] =>
  manifests
    .filter((manifest) => isWanted(settings, manifest))
    .map((manifest) => withPodMetadata(manifest, settings.pods))
    .map((manifest) => ({
      ...manifest,
      metadata: {
        namespace: settings.namespace,
        ...manifest.metadata,
        labels: { [LABELS.name]: APP, ...labels, ...manifest.metadata?.labels },
        ...(/\$[{$]/.test(JSON.stringify(manifest)) && {
          annotations: { ...manifest.metadata?.annotations, ...NEVER_SUBSTITUTED },
        }),
      },
    }));

/** All files, in the order in which they are applied. */
function allFiles(settings: Settings): readonly (readonly [string, readonly Manifest[]])[] {
  const { shards } = settings.mysql;
  const isSharded = shards > 1 && !settings.databaseOnly;
  const first = Object.entries(filesOf(settings, 0, isSharded)).map(
    ([file, manifests]) => [file, complete(settings, manifests)] as const,
  );
  const further = furtherShards(shards).flatMap((shard) => {
    const own = shardSettings(settings, shard);
    const labels = { [SHARD_OF_LABEL]: settings.namespace };
    const { '95-monitoring': monitors = [], ...files } = filesOf(own, shard, isSharded, settings);
    const objects = [...Object.values(files).flat(), ...shardAccess(settings, shard)];
    return [
      [shardFile(shard), complete(own, objects, labels)],
      [`96-monitoring-shard-${shard}`, complete(own, monitors, labels)],
    ] as const;
  });
  return [...first, ...further].toSorted(([a], [b]) => a.localeCompare(b));
}

/**
 * Creates all objects of an installation.
 * @param scopeOf returns the parent for the objects of one file, such as `50-mysql`
 */
export function addObjects(settings: Settings, scopeOf: (file: string) => Construct): void {
  for (const [file, manifests] of allFiles(settings)) {
    if (manifests.length === 0) continue;
    const scope = scopeOf(file);
    for (const manifest of manifests) {
      const { name, namespace: target } = manifest.metadata ?? {};
      const id = `${manifest.kind}-${file === COPIES_FILE ? `${name}.${target}` : name}`;
      const object = new ApiObject(scope, id, manifest);
      // Removes the namespace with a patch. If it were only left unset, cdk8s would fill in the
      // chart's namespace.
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

/** Writes all files into a directory, which must exist. */
export const writeManifests = (settings: Settings, directory: string): void =>
  appOf(settings, directory).synth();

/**
 * The Namespace. It enforces the `restricted` Pod Security Standard. Deleting it would delete the
 * volumes and the passwords.
 */
function namespace({ namespace: name }: Settings): Manifest {
  const labels = Object.fromEntries(
    ['enforce', 'audit', 'warn'].map((mode) => [
      `pod-security.kubernetes.io/${mode}`,
      'restricted',
    ]),
  );
  const metadata = { name, labels, annotations: NEVER_DELETED };
  return { apiVersion: 'v1', kind: 'Namespace', metadata } satisfies V1Namespace;
}

/** The PriorityClasses. On a full node, pods with a higher priority preempt others. */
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
