import type { V1Deployment } from '@kubernetes/client-node';
import { SETTINGS_CONFIG_MAP } from '../../../charts-ts/recorded-settings.ts';
import { CONTROLLER } from '../../../common/deployment/custom-resource.ts';
import {
  hasBuiltInRepository,
  MAINTENANCE_CONFIG_MAP,
  WORKLOADS,
} from '../../../common/deployment/kubernetes.ts';
import { shardNamespace, shardsKnownTo } from '../../../common/deployment/shard-names.ts';
import type { Claim, Pod } from '../../../common/kubernetes-client/resources.ts';
import type { OperationRecord } from '../../maintenance/record.ts';
import type { Members } from '../installation/releases.ts';
import { has, podsOf } from '../objects.ts';
import { keyFor, type LiveObjects } from './objects.ts';
import type { Collection } from './watch.ts';

/** The objects of an installation's namespaces, as one pass of the controller has read them. */
export interface Live {
  readonly namespace: string;
  readonly objects: LiveObjects;
  readonly claims: readonly Claim[];
  readonly pods: readonly Pod[];
  /** The namespaces of shards that the controller may not read. */
  readonly forbidden: readonly string[];
  /** The lists that all this was read from. */
  readonly collections: readonly Collection[];
}

/** The objects that the controller has applied, and may therefore delete. */
export interface Inventory {
  /** The release of the controller that wrote it. */
  readonly version: string;
  readonly keys: readonly string[];
}

export const namespacesOf = (namespace: string, shards: number): readonly string[] =>
  Array.from({ length: shards }, (_, shard) => shardNamespace(namespace, shard));

export const configMapIn = (
  { objects, namespace }: Live,
  name: string,
): Readonly<Record<string, string>> | undefined =>
  objects.get(keyFor('ConfigMap', namespace, name))?.data;

export const statefulSetIn = (live: Live, namespace: string, name: string): Members | undefined =>
  live.objects.get(keyFor('StatefulSet', namespace, name)) as Members | undefined;

export const hasBuiltInBackups = (live: Live): boolean =>
  hasBuiltInRepository(statefulSetIn(live, live.namespace, WORKLOADS.backup)?.spec.template.spec);

export function inventoryIn(live: Live): Inventory | undefined {
  const data = configMapIn(live, CONTROLLER);
  return data && { version: data['version'] ?? '', keys: data['objects']?.split('\n') ?? [] };
}

/** The last applied settings that differ from the defaults, by path. */
export const recordedIn = (live: Live): Readonly<Record<string, unknown>> =>
  JSON.parse(configMapIn(live, SETTINGS_CONFIG_MAP)?.['settings'] ?? '{}') as Record<
    string,
    unknown
  >;

/** The maintenance operation that is in progress, if any. */
export function operationIn(live: Live): OperationRecord | undefined {
  const json = configMapIn(live, MAINTENANCE_CONFIG_MAP)?.['operation'];
  const record = json === undefined ? undefined : (JSON.parse(json) as OperationRecord);
  return record?.outcome === null ? record : undefined;
}

/** `scale shards` changes only the workloads, and `uninstall` keeps only the recorded settings. */
export function installedShards(live: Live): number {
  const key = keyFor('Deployment', live.namespace, WORKLOADS.maintenance);
  const pod = (live.objects.get(key) as V1Deployment | undefined)?.spec?.template.spec;
  return Math.max(shardsKnownTo(pod ?? {}), Number(recordedIn(live)['mysql.shards'] ?? 1));
}

/** The pods of a workload that are not terminating, in one namespace or in all. */
export const podsIn = ({ pods }: Live, workload: string, namespace?: string): readonly Pod[] =>
  podsOf(pods, workload).filter(
    ({ metadata }) => (namespace ?? metadata.namespace) === metadata.namespace,
  );

export const readyPods = (live: Live, workload: string, namespace?: string): readonly Pod[] =>
  podsIn(live, workload, namespace).filter((pod) => has(pod, 'Ready'));
