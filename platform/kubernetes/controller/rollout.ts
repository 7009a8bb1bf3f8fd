import { STATE_CONFIG_MAP, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import type { Pod } from '../../../common/kubernetes-client/resources.ts';
import {
  changedSetting,
  planCount,
  replicasOf,
  type Scalable,
} from '../../../operator/kubernetes/workloads/counts.ts';
import { describeOperation } from '../../maintenance/record.ts';
import { upgradeIn } from '../installation/releases.ts';
import { componentOf, containersOf, isEnding } from '../objects.ts';
import type { Health } from './health.ts';
import {
  configMapIn,
  hasBuiltInBackups,
  operationIn,
  podsIn,
  readyPods,
  statefulSetIn,
  type Live,
} from './live.ts';
import { isOurs, isWorkload, keyOf, type LiveObject } from './objects.ts';
import { unexpandedClaims } from './volumes.ts';

/** The maintenance operations that a changed spec sets off. */
const FOLLOW_UPS = new Set(['scale', 'shards']);
/** The reasons for which a container of a healthy pod waits. */
const STARTING = new Set(['ContainerCreating', 'PodInitializing']);

export function podProblem(pod: Pod): string | undefined {
  const { reason, message = '' } =
    pod.status.conditions?.find((one) => one.reason === 'Unschedulable') ??
    containersOf(pod)
      .map(({ state }) => state?.waiting)
      .find((one) => one?.reason !== undefined && !STARTING.has(one.reason)) ??
    {};
  return reason && `Pod ${pod.metadata.name}: ${reason} ${message}`.trimEnd();
}

/**
 * A rolling update waits for a ready pod, which a corrected spec may be unable to bring about. The
 * remedy keeps the updated pods, or another pod could take the node that has the volume of one.
 */
function stuckRollout({ metadata: { name, namespace } }: LiveObject, live: Live): string {
  const revision = statefulSetIn(live, namespace, name)?.status.updateRevision;
  if (revision === undefined || readyPods(live, name, namespace).length > 0) return '';
  const outdated = podsIn(live, name, namespace)
    .filter(({ metadata }) => metadata.labels?.['controller-revision-hash'] !== revision)
    .map(({ metadata }) => metadata.name);
  const remove = `kubectl -n ${namespace} delete`;
  return outdated.length === 0
    ? ''
    : '. If its old pods cannot start, Kubernetes does not replace them. Then run ' +
        `${remove} statefulset ${name} --cascade=orphan && ${remove} pod ${outdated.join(' ')}, ` +
        'which keeps the volumes';
}

function workloadProgress(object: LiveObject, live: Live): string | undefined {
  const workload = object as LiveObject & Scalable;
  const {
    observedGeneration,
    replicas = 0,
    updatedReplicas = 0,
    readyReplicas = 0,
  } = workload.status ?? {};
  const [name, wanted] = [keyOf(object), replicasOf(workload)];
  const counts = configMapIn(live, STATE_CONFIG_MAP) ?? {};
  if (observedGeneration !== object.metadata.generation)
    return `${name}: the rollout has not begun`;
  if (planCount(workload, counts) !== undefined || changedSetting(workload, counts) !== undefined)
    return `${name}: not scaled yet`;
  if ([replicas, updatedReplicas, readyReplicas].every((count) => count === wanted))
    return undefined;
  return `${name}: ${updatedReplicas} of ${wanted} pods updated, ${readyReplicas} ready${stuckRollout(object, live)}`;
}

/** Lists what has not caught up with the live objects yet, causes first. Pure. */
export function unfinishedRollout(live: Live, { shards, declared }: Health): readonly string[] {
  const operation = operationIn(live);
  // Nobody has asked for the built-in backups, so they have only their own condition.
  const isAwaited = (name: string): boolean =>
    name !== WORKLOADS.backup || !hasBuiltInBackups(live);
  const workloads = [...live.objects.values()].filter(
    (one) => isOurs(one) && isWorkload(one) && isAwaited(one.metadata.name),
  );
  const pods = live.pods.filter((pod) => isAwaited(componentOf(pod)));
  const upgrading = shards.filter(({ namespace }) => {
    const members = statefulSetIn(live, namespace, WORKLOADS.mysql);
    return members !== undefined && upgradeIn(members) !== undefined;
  });
  const unfinished = [
    ...upgrading.map(({ namespace }) => `A MySQL upgrade is in progress in ${namespace}`),
    ...workloads.flatMap((workload) => workloadProgress(workload, live) ?? []),
    ...pods.filter(isEnding).map(({ metadata }) => `Pod ${metadata.name}: terminating`),
    ...(operation && FOLLOW_UPS.has(operation.request.kind) ? [describeOperation(operation)] : []),
    ...unexpandedClaims(live),
  ];
  if (unfinished.length > 0)
    return [...pods.flatMap((pod) => podProblem(pod) ?? []), ...unfinished];
  // A standby site gets its databases from the other site.
  if (shards[0]?.operator?.site?.role === 'standby') return [];
  // Only now is the maintenance pod known to have the current list of databases.
  if (declared === null) return ['The maintenance pod does not respond'];
  return declared.pending === null ? [] : [declared.pending];
}
