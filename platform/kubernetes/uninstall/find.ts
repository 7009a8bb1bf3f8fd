import { SETTINGS_CONFIG_MAP } from '../../../charts-ts/recorded-settings.ts';
import { priorityOf } from '../../../charts-ts/scheduling.ts';
import { DEFAULTS } from '../../../common/config/settings.ts';
import { CONTROLLER } from '../../../common/deployment/custom-resource.ts';
import {
  APP,
  LABELS,
  labelSelector,
  LEASE,
  MAINTENANCE_LEASE,
} from '../../../common/deployment/kubernetes.ts';
import { SHARD_OF_LABEL, shardNamespace } from '../../../common/deployment/shard-names.ts';
import { KEEPALIVED, virtualIpNamespace } from '../../../common/deployment/virtual-ip-pods.ts';
import { hasStatus } from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing, type Kube } from '../../../common/kubernetes-client/client.ts';
import type { List, Meta } from '../../../common/kubernetes-client/resources.ts';
import { UsageError } from '../../../common/terminal/command.ts';
import { ignoreForbidden } from '../access/forbidden.ts';
import { pathOf, shardsNamedBy, type Found, type Installed, type Kind } from './plan.ts';

/*
 * Finds what remains of an installation, of any release. It goes by labels and names instead of
 * generating the manifests, because objects of earlier settings may still exist.
 */

const OURS = labelSelector();
const METADATA_ONLY = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';

const IN_EVERY_SHARD: readonly Kind[] = [
  'Deployment',
  'StatefulSet',
  'Service',
  'PodDisruptionBudget',
  'ConfigMap',
  'RoleBinding',
  'Role',
  'ServiceAccount',
  'PersistentVolumeClaim',
];
/** The kinds that settings can omit, so that a user may have installed without access to them. */
const OPTIONAL: readonly Kind[] = ['NetworkPolicy', 'PodMonitor', 'PrometheusRule'];

/** The recorded settings that lead to objects in other namespaces. */
interface Recorded {
  readonly 'mysql.shards'?: number;
  readonly 'create.priorityClasses'?: boolean;
  readonly databases?: readonly { readonly copyTo?: readonly string[] }[];
  readonly accounts?: Recorded['databases'];
}

/** Collects objects, and the places that the user may not read. */
class Search {
  readonly objects: Found[] = [];
  readonly unreadable: string[] = [];
  readonly #kube: Kube;

  constructor(kube: Kube) {
    this.#kube = kube;
  }

  /** Adds the objects that have holdfast's label. */
  async labeled(kind: Kind, namespace: string): Promise<void> {
    const call = { verb: 'get', path: pathOf(kind, namespace), accept: METADATA_ONLY } as const;
    const list = await this.#kube
      .call<Partial<List<{ metadata: Meta }>>>(call, { query: { labelSelector: OURS } })
      .catch(ignoreMissing);
    for (const { metadata } of list?.items ?? []) this.objects.push({ kind, namespace, metadata });
  }

  /** Adds an object if it exists. Only a Lease needs no label of holdfast or of its chart. */
  async named(kind: Kind, namespace: string, name: string): Promise<void> {
    const path = pathOf(kind, namespace, name);
    const { metadata } =
      (await this.#kube.call<{ metadata: Meta }>({ verb: 'get', path }).catch(ignoreMissing)) ?? {};
    const isOurs = [APP, CONTROLLER].includes(metadata?.labels?.[LABELS.name] ?? '');
    if (metadata && (isOurs || kind === 'Lease')) this.objects.push({ kind, namespace, metadata });
  }

  /** Continues without the result of a search that RBAC denies. */
  async optional(what: string, search: Promise<void>): Promise<void> {
    await search.catch((error: unknown) => {
      if (!hasStatus(error, 403)) throw error;
      this.unreadable.push(what);
    });
  }

  async shard(namespace: string, withData: boolean): Promise<void> {
    for (const kind of IN_EVERY_SHARD) await this.labeled(kind, namespace);
    for (const kind of OPTIONAL)
      await this.optional(`any ${kind} of holdfast in ${namespace}`, this.labeled(kind, namespace));
    if (!withData) return;
    await this.labeled('Secret', namespace);
    await this.named('ConfigMap', namespace, CONTROLLER);
    for (const name of [LEASE, MAINTENANCE_LEASE, CONTROLLER])
      await this.named('Lease', namespace, name);
  }

  /** Adds objects outside the shards' namespaces, which another administrator may have created. */
  async outside(kinds: readonly Kind[], namespace: string, name: string): Promise<void> {
    for (const kind of kinds) {
      const what = `the ${kind} ${name}${namespace && ` in ${namespace}`}`;
      await this.optional(what, this.named(kind, namespace, name));
    }
  }
}

/** @throws UsageError if the namespace is an additional shard of another one */
async function refuseShard(kube: Kube, objects: readonly Found[]): Promise<void> {
  const { namespace } = kube;
  const own = await kube.find('namespaces', namespace).catch(ignoreForbidden);
  const parent = [own, ...objects]
    .map((one) => one?.metadata.labels?.[SHARD_OF_LABEL] ?? namespace)
    .find((name) => name !== namespace);
  if (parent === undefined) return;
  throw new UsageError(
    `${namespace} is a shard of the installation in ${parent}. Use --namespace ${parent}.`,
  );
}

/** The namespaces of the additional shards, from every trace that an interrupted run leaves. */
async function furtherNamespaces(
  kube: Kube,
  objects: readonly Found[],
  recorded: Recorded,
): Promise<readonly string[]> {
  const labeled = await kube
    .list('namespaces', `${SHARD_OF_LABEL}=${kube.namespace}`)
    .catch(ignoreForbidden);
  const candidates = new Set([
    ...shardsNamedBy(objects, recorded['mysql.shards']).map((shard) =>
      shardNamespace(kube.namespace, shard),
    ),
    ...(labeled ?? []).map(({ metadata }) => metadata.name),
  ]);
  const namespaces: string[] = [];
  // A namespace with its own settings has been reused for another installation.
  for (const name of candidates)
    if (!(await kube.in(name).find('configMaps', SETTINGS_CONFIG_MAP))) namespaces.push(name);
  return namespaces;
}

/**
 * Finds the objects of the installation in the client's namespace.
 * @param withData whether to look for Secrets and Leases, which needs more permissions
 * @throws ApiError
 */
export async function findInstalled(kube: Kube, withData: boolean): Promise<Installed> {
  const { namespace } = kube;
  const search = new Search(kube);
  const { objects, unreadable } = search;
  await search.shard(namespace, withData);
  await refuseShard(kube, objects);
  const settings = await kube.find('configMaps', SETTINGS_CONFIG_MAP);
  const recorded = JSON.parse(settings?.data?.['settings'] ?? '{}') as Recorded;
  const shards = [namespace, ...(await furtherNamespaces(kube, objects, recorded))];
  for (const name of shards.slice(1)) await search.shard(name, withData);
  for (const name of recorded['create.priorityClasses'] === false ? [] : shards)
    for (const workload of ['mysql', 'web'] as const)
      await search.outside(
        ['PriorityClass'],
        '',
        priorityOf({ ...DEFAULTS, namespace: name }, workload),
      );
  const logins = [...(recorded.databases ?? []), ...(recorded.accounts ?? [])];
  for (const target of new Set(logins.flatMap(({ copyTo = [] }) => copyTo)))
    await search.outside(['RoleBinding', 'Role'], target, `holdfast-${namespace}`);
  const agents = virtualIpNamespace(namespace);
  const agentsNamespace = await kube.find('namespaces', agents).catch(ignoreForbidden);
  const hasVirtualIp =
    objects.some(({ metadata }) => metadata.name === agents) ||
    agentsNamespace?.metadata.labels?.[LABELS.name] === APP;
  if (!hasVirtualIp) return { shards, namespaces: shards, objects, unreadable };
  for (const kind of ['DaemonSet', 'ServiceAccount'] as const)
    await search.named(kind, agents, KEEPALIVED);
  await search.outside(['ClusterRoleBinding', 'ClusterRole'], '', agents);
  return { shards, namespaces: [...shards, agents], objects, unreadable };
}
