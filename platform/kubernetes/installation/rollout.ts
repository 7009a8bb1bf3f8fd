import { setTimeout as sleep } from 'node:timers/promises';
import { REFRESH_ANNOTATION } from '../../../common/deployment/gateway-settings.ts';
import type { Workload } from '../../../common/deployment/kubernetes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { listPods } from '../access/in-pods.ts';
import { has, isEnding } from '../objects.ts';
import { DECLARED } from './declared.ts';
import { isOverdue } from './observe.ts';

/* Propagates a change to a workload's pods, by a rollout or by refreshing their Secret volumes. */

const RETRY_MS = 1000;

/**
 * Throws a transient error for a step that Kubernetes has not completed yet. The reconciler shows
 * the reason and retries the step.
 */
export async function retryLater(reason: string): Promise<never> {
  await sleep(RETRY_MS);
  throw new Problem(reason, { code: 'UNAVAILABLE' });
}

/**
 * Patches a pod template.
 * @throws a transient Problem until all pods have that template and the old pods have terminated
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
  const pods = await listPods(kube, workload);
  // The pod of the built-in repository may be unable to start, so it is enough that the old one is gone.
  const isOptional = workload === 'backup' && !DECLARED.awaitsBackups;
  const isReplaced =
    counts.every((count = 0) => count === spec.replicas) ||
    (isOptional && !pods.some((pod) => has(pod, 'Ready')));
  const isComplete =
    status.observedGeneration === metadata.generation &&
    isReplaced &&
    pods.every((pod) => !isEnding(pod) || isOverdue(pod));
  if (!isComplete) await retryLater(`the rollout of ${workload} is in progress`);
}

/**
 * Makes the kubelet refresh the Secret volumes of pods that still have stale content.
 * @param script runs in each pod, and prints the value that `isCurrent` checks
 * @returns the names of the stale pods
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
