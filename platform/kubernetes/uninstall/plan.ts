import { SETTINGS_CONFIG_MAP } from '../../../charts-ts/recorded-settings.ts';
import { CONTROLLER, KINDS as APPLIED_KINDS } from '../../../common/deployment/custom-resource.ts';
import {
  BACKUP_SECRET,
  CERTIFICATE_SECRET,
  FIELD_MANAGER,
  HISTORY_CONFIG_MAP,
  MAINTENANCE_CONFIG_MAP,
  SECRET,
  STATE_CONFIG_MAP,
  WORKLOADS,
} from '../../../common/deployment/kubernetes.ts';
import { furtherShards, SHARDS_CONFIG_MAP } from '../../../common/deployment/shard-names.ts';
import { virtualIpNamespace } from '../../../common/deployment/virtual-ip-pods.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { collectionPath, type Meta } from '../../../common/kubernetes-client/resources.ts';
import { isUpgrading } from '../installation/releases.ts';

/* Decides what `holdfast uninstall` deletes, and in which order. It does no I/O. */

/** The API version and resource of each kind that an installation has. */
export const KINDS = {
  ...APPLIED_KINDS,
  DaemonSet: ['apps/v1', 'daemonsets'],
  Secret: ['v1', 'secrets'],
  PersistentVolumeClaim: ['v1', 'persistentvolumeclaims'],
  Lease: ['coordination.k8s.io/v1', 'leases'],
  PriorityClass: ['scheduling.k8s.io/v1', 'priorityclasses'],
  ClusterRole: ['rbac.authorization.k8s.io/v1', 'clusterroles'],
  ClusterRoleBinding: ['rbac.authorization.k8s.io/v1', 'clusterrolebindings'],
} as const;
export type Kind = keyof typeof KINDS;

/** The API path of an object, or of its collection. A cluster-scoped kind has no namespace. */
export function pathOf(kind: Kind, namespace: string, name?: string): string {
  const collection = collectionPath(KINDS[kind], namespace);
  return name === undefined ? collection : `${collection}/${name}`;
}

export interface Found {
  readonly kind: Kind;
  /** Empty for a cluster-scoped object. */
  readonly namespace: string;
  readonly metadata: Meta;
}

/** What remains of an installation. */
export interface Installed {
  /** The namespace of each shard, the main one first. */
  readonly shards: readonly string[];
  /** Those of the shards, and that of the virtual IP. */
  readonly namespaces: readonly string[];
  readonly objects: readonly Found[];
  /** The objects that the user may not look for. */
  readonly unreadable: readonly string[];
}

/** The objects to delete, in this order. */
export interface Plan {
  readonly namespaces: readonly string[];
  /** Stopped first, so that no write, failover or repair meets the shutdown of MySQL. */
  readonly clients: readonly Found[];
  /** The workloads of MySQL and its backups. */
  readonly servers: readonly Found[];
  /** The other objects of the manifests, which pods need until they are gone. */
  readonly supporting: readonly Found[];
  readonly data: readonly Found[];
  /** The Secrets that have holdfast's label, but are the user's. */
  readonly kept: readonly Found[];
}

const STATE = new Set<string>([
  STATE_CONFIG_MAP,
  HISTORY_CONFIG_MAP.name,
  MAINTENANCE_CONFIG_MAP,
  SHARDS_CONFIG_MAP,
  SETTINGS_CONFIG_MAP,
  CONTROLLER,
]);

/** The additional shards that the recorded count, or a shard's Role or Secret, shows to exist. */
export function shardsNamedBy(objects: readonly Found[], recorded = 1): readonly number[] {
  const named = objects.flatMap(
    ({ metadata }) => /^(?:holdfast-)?shard-([1-9]\d*)$/.exec(metadata.name)?.[1] ?? [],
  );
  return [...new Set([...furtherShards(recorded), ...named.map(Number)])];
}

const isData = ({ kind, metadata }: Found): boolean =>
  ['PersistentVolumeClaim', 'Secret', 'Lease'].includes(kind) ||
  (kind === 'ConfigMap' && STATE.has(metadata.name));

/**
 * The label is no proof that holdfast created a Secret, because it also labels a login's Secret that
 * it only updates. The creator of a Secret manages its type.
 */
function isUsersSecret({ kind, metadata }: Found): boolean {
  const { name, annotations = {}, managedFields = [] } = metadata;
  if (kind !== 'Secret' || name === SECRET.name || name === CERTIFICATE_SECRET.name) return false;
  // A shard's copy may be the last one of the backup password.
  if (name === BACKUP_SECRET) return true;
  // Another installation keeps a copy of one of its Secrets here.
  if ('holdfast/copy-of' in annotations) return true;
  return !managedFields.some(
    ({ manager, fieldsV1 = {} }) => manager === FIELD_MANAGER && 'f:type' in fieldsV1,
  );
}

/** Whether an object lets another installation copy Secrets into one of the shards' namespaces. */
const isForOthersCopies = (
  { kind, namespace, metadata: { name } }: Found,
  shards: readonly string[],
): boolean =>
  ['Role', 'RoleBinding'].includes(kind) &&
  shards.includes(namespace) &&
  name.startsWith('holdfast-') &&
  ![`holdfast-${shards[0]}`, virtualIpNamespace(namespace)].includes(name);

/** @throws Problem if data is to be kept while only the StatefulSet knows its MySQL versions */
function refuseUpgrade({ shards, objects }: Installed): void {
  const upgrading = objects.find(
    ({ kind, metadata }) => kind === 'StatefulSet' && isUpgrading(metadata),
  );
  if (upgrading === undefined) return;
  throw new Problem(
    `Cannot uninstall: a MySQL upgrade is in progress in the namespace ${upgrading.namespace}, and a new installation could not continue it. ` +
      `Nothing was changed. Finish it with npx holdfast --target kubernetes -n ${shards[0]} upgrade-mysql, or undo it with --rollback.`,
    { code: 'OPERATION_REFUSED' },
  );
}

/** @throws Problem during a MySQL upgrade, unless the data is deleted too */
export function planUninstall(installed: Installed, deleteData: boolean): Plan {
  if (!deleteData) refuseUpgrade(installed);
  const { namespaces, shards } = installed;
  // A repeated run finds the other namespaces through the main one and its settings, so they go last.
  const rank = ({ namespace, metadata }: Found): number =>
    Number(namespace === shards[0]) + Number(metadata.name === SETTINGS_CONFIG_MAP);
  const groupOf = (object: Found): keyof Plan | 'left' => {
    if (isUsersSecret(object)) return 'kept';
    if (isData(object)) return 'data';
    // Such as the NetworkPolicy of a migration, which lasts as long as its Secret.
    if (object.metadata.ownerReferences?.some(({ kind }) => kind === 'Secret')) return 'left';
    if (isForOthersCopies(object, shards)) return 'left';
    if (!['Deployment', 'StatefulSet', 'DaemonSet'].includes(object.kind)) return 'supporting';
    const { name } = object.metadata;
    return name === WORKLOADS.mysql || name === WORKLOADS.backup ? 'servers' : 'clients';
  };
  const objects = installed.objects.toSorted((a, b) => rank(a) - rank(b));
  const {
    clients = [],
    servers = [],
    supporting = [],
    data = [],
    kept = [],
  } = Object.groupBy(objects, groupOf);
  return { namespaces, clients, servers, supporting, data: deleteData ? data : [], kept };
}
