import type { V1StatefulSetStatus } from '@kubernetes/client-node';
import { podNames } from '../../../common/deployment/kubernetes.ts';
import { has, isEnding, type Pod } from '../objects.ts';

/** A new pod that is not ready after this time has a problem of its own. */
const START_MS = 300_000;

/**
 * The member that a rolling update of the StatefulSet is replacing.
 * @returns undefined if no update is in progress, or if it is stuck
 */
export function updatingMember(
  { currentRevision, updateRevision }: Partial<V1StatefulSetStatus>,
  pods: readonly Pod[],
  now = Date.now(),
): string | undefined {
  if (currentRevision === updateRevision) return undefined;
  // A StatefulSet replaces its pods from the highest ordinal down.
  for (const name of podNames('mysql').toReversed()) {
    const pod = pods.find(({ metadata }) => metadata.name === name);
    if (pod === undefined) return name;
    const { labels, creationTimestamp = 0 } = pod.metadata;
    if (labels?.['controller-revision-hash'] !== updateRevision)
      return isEnding(pod) ? name : undefined;
    if (!has(pod, 'Ready'))
      return now - new Date(creationTimestamp).getTime() < START_MS ? name : undefined;
  }
  return undefined;
}
