import { setTimeout as sleep } from 'node:timers/promises';
import { REFRESH_ANNOTATION } from '../../../common/deployment/gateway-settings.ts';
import type { Workload } from '../../../common/deployment/kubernetes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { isEnding } from '../objects.ts';
import { isOverdue, listPods } from './observe.ts';

/* How a change reaches the pods of a workload. */

const RETRY_MS = 1000;

/** Ends a step that Kubernetes has not completed. The reconciler shows the reason and repeats the step. */
export async function retryLater(reason: string): Promise<never> {
  await sleep(RETRY_MS);
  throw new Problem(reason, { code: 'UNAVAILABLE' });
}

/**
 * Patches a pod template.
 * @throws Problem that is transient, until all pods have that template and the old ones have ended
 */
export async function rollOut(
  kube: Kube,
  workload: 'web' | 'operator' | 'backup',
  template: object,
): Promise<void> {
  const resource = workload === 'backup' ? 'statefulSets' : 'deployments';
  const patch = { spec: { template } };
  const { metadata, spec, status } = await kube.patch(resource, workload, patch, {
    patchType: 'strategic-merge',
  });
  const counts = [status.replicas, status.updatedReplicas, status.readyReplicas];
  const isComplete =
    status.observedGeneration === metadata.generation &&
    counts.every((count = 0) => count === spec.replicas) &&
    (await listPods(kube, workload)).every((pod) => !isEnding(pod) || isOverdue(pod));
  if (!isComplete) await retryLater(`the rollout of ${workload} is in progress`);
}

/**
 * Has kubelet update the Secret volumes of the pods that lack a change.
 * @param script prints what a pod has
 * @returns the names of those pods
 */
export async function refreshPods(
  kube: Kube,
  container: Workload,
  script: string,
  isCurrent: (output: string) => boolean,
): Promise<readonly string[]> {
  const refresh = { metadata: { annotations: { [REFRESH_ANNOTATION]: String(Date.now()) } } };
  const stale = (await listPods(kube, container)).map(async ({ metadata: { name: pod } }) => {
    const checked = kube.exec({ pod, container }, script).then(isCurrent);
    if (await checked.catch(() => false)) return [];
    await kube.patch('pods', pod, refresh);
    return [pod];
  });
  return (await Promise.all(stale)).flat();
}
