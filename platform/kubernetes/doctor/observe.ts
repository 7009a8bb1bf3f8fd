import type {
  CoreV1Event,
  V1EndpointSlice,
  V1Node,
  V1PersistentVolumeClaim,
  V1Service,
  V1StorageClass,
} from '@kubernetes/client-node';
import { manifestsOf } from '../../../charts-ts/synth.ts';
import type { Settings } from '../../../common/config/settings.ts';
import { labelSelector } from '../../../common/deployment/kubernetes.ts';
import { ignoreMissing, Kube } from '../../../common/kubernetes-client/client.ts';
import type { Resource } from '../../../common/kubernetes-client/resources.ts';
import { observe, valueOr, type Observed } from '../../doctor/finding.ts';
import { observeKindHost, type KindHost } from '../../doctor/kind-host.ts';
import type { TestRead } from '../../doctor/test-reads.ts';
import type { StatusView } from '../../status/view.ts';
import { has, isOver, type Pod } from '../objects.ts';
import { kubernetesStack } from '../status/running-stack.ts';
import { failingContainers } from './check-pods.ts';
import { managementIn, manifestsFor, type Management } from './management.ts';
import { nameOf, workloadsIn, type KubernetesObject, type Tenant } from './objects.ts';
import { neededPermissions, type Permission, type Permissions } from './permissions.ts';
import { prerequisitesOf, type Prerequisite } from './prerequisites.ts';
import { testReadsIn } from './test-reads.ts';

/* Reads a cluster with the user's permissions. It stores nothing there, and reads no Secret's values. */

/** The observations that are only available when holdfast is already installed. */
export interface InstallationObservation {
  readonly objects: readonly KubernetesObject[];
  readonly pods: Observed<readonly Pod[]>;
  readonly claims: Observed<readonly V1PersistentVolumeClaim[]>;
  /** The namespace's events of type Warning. */
  readonly events: Observed<readonly CoreV1Event[]>;
  /** The last lines of containers that keep failing, by `POD/CONTAINER`. */
  readonly logs: ReadonlyMap<string, string>;
  readonly status: Observed<StatusView>;
  readonly reads: Observed<readonly TestRead[]>;
}

export interface Cluster {
  readonly version: string;
  readonly basis: 'settings' | 'resource' | 'installation';
  /**
   * The Kubernetes objects to check. They are generated from the settings or the Holdfast resource, or
   * read from the existing installation, depending on `basis`.
   */
  readonly objects: readonly KubernetesObject[];
  readonly denied: Observed<Permissions>;
  readonly nodes: Observed<readonly V1Node[]>;
  readonly tenants: Observed<readonly Tenant[]>;
  readonly storageClasses: Observed<readonly V1StorageClass[]>;
  readonly apiGroups: Observed<readonly string[]>;
  /** The endpoints of the Service `kubernetes`. */
  readonly apiServer: Observed<V1EndpointSlice>;
  readonly domain: Observed<string>;
  /** The NodePorts in use, keyed by the `NAMESPACE/NAME` of their Service. */
  readonly nodePorts: Observed<ReadonlyMap<string, readonly number[]>>;
  /** The names of the Secrets in the namespace. */
  readonly secrets: Observed<readonly string[]>;
  /**
   * Objects that the manifests refer to but the cluster lacks, such as a ServiceAccount or a CRD.
   */
  readonly absent: Observed<readonly Prerequisite[]>;
  /**
   * The host's AppArmor and inotify settings. Undefined unless the cluster runs on kind (Kubernetes
   * in Docker).
   */
  readonly kindHost: KindHost | undefined;
  /** Undefined unless the Helm chart is installed in the namespace. */
  readonly management: Management | undefined;
  /** The value is undefined if holdfast is not installed in the namespace. */
  readonly installation: Observed<InstallationObservation | undefined>;
}

export interface ClusterObservation {
  readonly namespace: string;
  readonly context: string;
  readonly cluster: Observed<Cluster>;
}

const OURS = labelSelector();
const LOG_LINES = 5;
const METADATA_ONLY = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';

const raw = <T>(kube: Kube, path: string): Promise<T> => kube.call<T>({ verb: 'get', path });

/** Lists page by page, because the objects of a large cluster are too much for one response. */
async function* paged<T>(kube: Kube, path: string, accept = 'application/json'): AsyncGenerator<T> {
  const query = { limit: '500', continue: '' };
  do {
    const page = await kube.call<{ items: T[] | null; metadata: { continue?: string } }>(
      { verb: 'get', path, accept },
      { query },
    );
    yield* page.items ?? [];
    query.continue = page.metadata.continue ?? '';
  } while (query.continue !== '');
}

async function tenantsOf(kube: Kube): Promise<readonly Tenant[]> {
  const tenants: Tenant[] = [];
  for await (const pod of paged<Pod>(kube, '/api/v1/pods')) {
    if (isOver(pod)) continue;
    const requests = (name: string): string[] =>
      pod.spec.containers.flatMap(({ resources }) => resources?.requests?.[name] ?? []);
    const node = pod.spec.nodeName ?? '';
    const namespace = pod.metadata.namespace ?? '';
    tenants.push({ node, namespace, cpu: requests('cpu'), memory: requests('memory') });
  }
  return tenants;
}

async function nodePortsOf(kube: Kube): Promise<ReadonlyMap<string, readonly number[]>> {
  const byService = new Map<string, readonly number[]>();
  for await (const { metadata, spec } of paged<V1Service>(kube, '/api/v1/services')) {
    const ports = spec?.ports?.flatMap(({ nodePort }) => nodePort ?? []) ?? [];
    byService.set(`${metadata?.namespace}/${metadata?.name}`, ports);
  }
  return byService;
}

async function deniedOf(kube: Kube, { install, operate }: Permissions): Promise<Permissions> {
  const denied = async (needed: readonly Permission[]): Promise<readonly Permission[]> => {
    const allowed = await Promise.all(needed.map((one) => kube.may(one)));
    return needed.filter((_, index) => !allowed[index]);
  };
  return { install: await denied(install), operate: await denied(operate) };
}

/**
 * Finds the cluster's DNS domain. No API reports it, so it is read from the configuration of
 * CoreDNS or of a kubelet.
 */
async function domainOf(kube: Kube, nodes: readonly V1Node[]): Promise<string> {
  const corefile = await kube
    .in('kube-system')
    .get('configMaps', 'coredns')
    .catch(() => undefined);
  // The pattern matches only if CoreDNS serves a single cluster zone. With several zones, fall back
  // to the kubelet, which knows the zone that pods use.
  const [, zone] =
    /^\s*kubernetes\s+([a-z\d.-]+?)\.?(?:\s+\S+\.arpa\.?)*\s*\{?\s*$/m.exec(
      corefile?.data?.['Corefile'] ?? '',
    ) ?? [];
  if (zone !== undefined) return zone;
  const node = nodes.find((one) => has(one, 'Ready'));
  if (node === undefined)
    throw new Error('neither the ConfigMap coredns in kube-system nor a ready node could be read.');
  const { kubeletconfig } = await raw<{
    readonly kubeletconfig: { readonly clusterDomain: string };
  }>(kube, `/api/v1/nodes/${nameOf(node)}/proxy/configz`);
  return kubeletconfig.clusterDomain.replace(/\.$/, '');
}

async function absentOf(
  kube: Kube,
  needed: readonly Prerequisite[],
): Promise<readonly Prerequisite[]> {
  const paths = {
    Namespace: kube.paths.namespaces(),
    PriorityClass: '/apis/scheduling.k8s.io/v1/priorityclasses',
    ServiceAccount: `/api/v1/namespaces/${kube.namespace}/serviceaccounts`,
    CustomResourceDefinition: '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
  };
  const found = await Promise.all(
    needed.map(({ kind, name }) => raw(kube, `${paths[kind]}/${name}`).catch(ignoreMissing)),
  );
  return needed.filter((_, index) => found[index] === undefined);
}

async function logsOf(kube: Kube, pods: readonly Pod[]): Promise<InstallationObservation['logs']> {
  const logs = new Map<string, string>();
  for (const pod of pods) {
    for (const { name, state } of failingContainers(pod)) {
      const query = { previous: String(state?.running !== undefined) };
      const log = kube.log({ pod: nameOf(pod), container: name }, LOG_LINES, { query });
      logs.set(`${nameOf(pod)}/${name}`, await log.catch(() => ''));
    }
  }
  return logs;
}

async function installationIn(kube: Kube): Promise<InstallationObservation | undefined> {
  // The API server omits `kind` from list items, so it is added here.
  const list = async (resource: Resource, kind: string): Promise<KubernetesObject[]> =>
    (await kube.list(resource, OURS)).map((object) => Object.assign(object, { kind }));
  const objects = [
    ...(await list('statefulSets', 'StatefulSet')),
    ...(await list('deployments', 'Deployment')),
    ...(await list('services', 'Service')),
    ...(await list('networkPolicies', 'NetworkPolicy')),
  ];
  if (workloadsIn(objects).length === 0) return undefined;
  const [pods, claims, events] = await Promise.all([
    observe(() => kube.list('pods', OURS)),
    observe(() => kube.list('claims', OURS)),
    observe(() => kube.list('events', '', { query: { fieldSelector: 'type=Warning' } })),
  ]);
  const [logs, status, reads] = await Promise.all([
    logsOf(kube, valueOr(pods, [])),
    observe(() => kubernetesStack(kube.namespace).status()),
    observe(() => testReadsIn(kube, valueOr(pods, []))),
  ]);
  return { objects, pods, claims, events, logs, status, reads };
}

async function clusterOf(
  kube: Kube,
  settings: Settings,
  prefersSettings: boolean,
): Promise<Cluster> {
  const { gitVersion } = await raw<{ readonly gitVersion: string }>(kube, '/version');
  const management = await managementIn(kube);
  // With Helm, a local holdfast.yaml is unrelated, and the controller applies the manifests.
  const usesResource = management !== undefined && !prefersSettings;
  const manifests = usesResource
    ? await manifestsFor(management, settings.namespace)
    : (Object.values(manifestsOf(settings)).flat() as KubernetesObject[]);
  const permissions = neededPermissions(management ? [] : manifests, settings.namespace);
  const [installation, nodes, tenants, storageClasses, denied] = await Promise.all([
    observe(() => installationIn(kube)),
    observe(() => kube.list('nodes')),
    observe(() => tenantsOf(kube)),
    observe(() =>
      Array.fromAsync(paged<V1StorageClass>(kube, '/apis/storage.k8s.io/v1/storageclasses')),
    ),
    observe(() => deniedOf(kube, permissions)),
  ]);
  const [apiGroups, apiServer, domain, nodePorts, secrets] = await Promise.all([
    observe(async () =>
      (await raw<{ groups: { name: string }[] }>(kube, '/apis')).groups.map(({ name }) => name),
    ),
    observe(() =>
      raw<V1EndpointSlice>(
        kube,
        '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes',
      ),
    ),
    observe(() => domainOf(kube, valueOr(nodes, []))),
    observe(() => nodePortsOf(kube)),
    observe(() =>
      Array.fromAsync(paged<KubernetesObject>(kube, kube.paths.secrets(), METADATA_ONLY), nameOf),
    ),
  ]);
  const installed = prefersSettings ? undefined : valueOr(installation, undefined)?.objects;
  const needed = installed === undefined ? prerequisitesOf(manifests, settings.namespace) : [];
  const source = usesResource ? 'resource' : 'settings';
  const isKind = valueOr(nodes, []).some(({ spec }) => spec?.providerID?.startsWith('kind://'));
  return {
    version: gitVersion,
    basis: installed === undefined ? source : 'installation',
    objects: installed ?? manifests,
    denied,
    nodes,
    tenants,
    storageClasses,
    apiGroups,
    apiServer,
    domain,
    nodePorts,
    secrets,
    absent: await observe(() => absentOf(kube, needed)),
    kindHost: isKind ? await observeKindHost() : undefined,
    management,
    installation,
  };
}

/**
 * Collects everything that `holdfast doctor` checks on Kubernetes.
 * @param prefersSettings check manifests generated from `settings`, even if holdfast is already
 * installed
 */
export async function observeCluster(
  settings: Settings,
  prefersSettings: boolean,
): Promise<ClusterObservation> {
  const { namespace } = settings;
  const kube = new Kube(namespace);
  const context = valueOr(await observe(() => kube.api.config.currentContext), 'none');
  const cluster = await observe(() => clusterOf(kube, settings, prefersSettings));
  return { namespace, context, cluster };
}
