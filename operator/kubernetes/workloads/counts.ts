import { ANNOTATIONS, SCALED, type ScaledWorkload } from '../../../common/deployment/kubernetes.ts';
import { type Api, type Meta, type Paths } from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing } from '../../../common/kubernetes-client/client.ts';
import type { Entries, State } from '../state.ts';

/*
 * Scales new workloads to their configured replica counts, which the manifests carry as
 * annotations.
 */

/** The Kubernetes default for a workload whose manifest omits `replicas`. */
const DEFAULT_REPLICAS = 1;

/** The fields of a Deployment or StatefulSet that the operator reads. */
export interface Scalable {
  readonly metadata: Meta;
  readonly spec: { readonly replicas?: number };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly replicas?: number;
    readonly readyReplicas?: number;
    readonly updatedReplicas?: number;
  };
}

/** The Redis and Sentinel StatefulSets. */
export type RedisSets = Readonly<Record<'redis' | 'sentinel', Scalable>>;

/** The number of pods that a workload is meant to have. */
export const replicasOf = ({ spec }: Scalable): number => spec.replicas ?? DEFAULT_REPLICAS;

/** How to scale a workload, and what to record about it. */
export interface CountPlan {
  /** The new replica count; absent if the count stays unchanged. */
  readonly replicas?: number;
  /** The entries to write to the operator's ConfigMap after scaling. */
  readonly entries: Entries;
}

/** The ConfigMap key that records the replica setting last applied to a workload. */
export const settingKey = (name: string): string => `${name}-setting`;

/**
 * Returns a workload's configured replica count if it differs from the count last applied, so that
 * the maintenance reconciler can scale the workload. A change from or to 0 alters the Redis
 * topology, and is left to {@link planCount} instead.
 */
export function changedSetting({ metadata }: Scalable, recorded: Entries): number | undefined {
  const { name, uid, annotations = {} } = metadata;
  const setting = Number(annotations[ANNOTATIONS.initialReplicas]);
  const applied = recorded[`${name}-scaled`] === uid ? Number(recorded[settingKey(name)]) : 0;
  const isScaling = Number.isInteger(setting) && setting > 0 && applied > 0 && setting !== applied;
  return isScaling ? setting : undefined;
}

/**
 * Plans to scale a workload to its configured replica count, if the workload is new or the count
 * changes from or to 0.
 * @param recorded the operator's ConfigMap
 * @returns undefined when there is nothing to do
 */
export function planCount(workload: Scalable, recorded: Entries): CountPlan | undefined {
  const { name, uid, annotations = {} } = workload.metadata;
  const setting = annotations[ANNOTATIONS.initialReplicas] ?? '';
  if (!/^\d+$/.test(setting)) return undefined;
  // The UID distinguishes this workload from a deleted one with the same name.
  const isKnown = recorded[`${name}-scaled`] === uid;
  const applied = isKnown ? recorded[settingKey(name)] : undefined;
  if (applied === setting || changedSetting(workload, recorded) !== undefined) return undefined;
  const entries = { [`${name}-scaled`]: uid, [settingKey(name)]: setting };
  // If the operator has no record of applying the replica setting, do not override a workload that
  // an administrator has already scaled.
  const hasCount = isKnown || replicasOf(workload) !== DEFAULT_REPLICAS;
  return applied === undefined && hasCount ? { entries } : { replicas: Number(setting), entries };
}

interface Dependencies {
  readonly api: Api;
  readonly paths: Paths;
  readonly state: State;
}

/**
 * Carries out {@link planCount} for each workload.
 * @returns the workloads as they are afterward, without those that do not exist yet
 * @throws ApiError
 */
export async function applyCounts(
  dependencies: Dependencies,
  recorded: Entries,
): Promise<Partial<Record<ScaledWorkload, Scalable>>> {
  const found: Partial<Record<ScaledWorkload, Scalable>> = {};
  for (const name of Object.keys(SCALED) as ScaledWorkload[]) {
    const workload = await applyCount(dependencies, name, recorded).catch(ignoreMissing);
    if (workload !== undefined) found[name] = workload;
  }
  return found;
}

async function applyCount(
  { api, paths, state }: Dependencies,
  name: ScaledWorkload,
  recorded: Entries,
): Promise<Scalable> {
  const path = SCALED[name] === 'deployment' ? paths.deployments(name) : paths.statefulSets(name);
  const workload = await api.call<Scalable>({ verb: 'get', path });
  const plan = planCount(workload, recorded);
  if (plan === undefined) return workload;
  const { replicas, entries } = plan;
  if (replicas !== undefined)
    await api.call({ verb: 'patch', path: `${path}/scale`, body: { spec: { replicas } } });
  await state.write(entries);
  return await api.call<Scalable>({ verb: 'get', path });
}
