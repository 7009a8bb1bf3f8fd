import { shardsKnownTo, type WithEnvironment } from '../../../common/deployment/shard-names.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Meta } from '../../../common/kubernetes-client/resources.ts';
import { listPods } from '../access/in-pods.ts';

export interface WebDeployment {
  readonly metadata: Pick<Meta, 'generation'>;
  readonly spec: {
    readonly replicas?: number;
    readonly template: { readonly spec?: WithEnvironment };
  };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly replicas?: number;
    readonly updatedReplicas?: number;
  };
}

export interface WebPod {
  readonly metadata: Pick<Meta, 'name'>;
  readonly spec: WithEnvironment;
}

/**
 * Checks that all pods of a Deployment are configured with the new shard count. Until then, the
 * shard routing table must not change, because an API process configured for one shard ignores that
 * table when writing. Terminating pods are checked too, because they may still be running on a
 * partitioned node.
 * @returns the reason to wait, or undefined if there is none
 */
export function pendingRollout(
  { metadata, spec, status = {} }: WebDeployment,
  pods: readonly WebPod[],
  shards: number,
  name = 'web',
): string | undefined {
  if (shardsKnownTo(spec.template.spec ?? {}) < shards)
    return `waiting for the Deployment ${name} to get the addresses of ${shards} shards`;
  const old = pods
    .filter((pod) => shardsKnownTo(pod.spec) < shards)
    .map((pod) => pod.metadata.name);
  if (old.length > 0) return `waiting for the rollout of ${name} to replace ${old.join(', ')}`;
  const { observedGeneration, replicas = 0, updatedReplicas = 0 } = status;
  const isComplete =
    observedGeneration === metadata.generation &&
    updatedReplicas === replicas &&
    updatedReplicas >= (spec.replicas ?? 1);
  return isComplete ? undefined : `waiting for the rollout of ${name}`;
}

/**
 * Returns why a Deployment's rollout to the new shard count is incomplete, or undefined if the
 * rollout is complete.
 * @throws ApiError if a Kubernetes API request fails
 */
export async function observeRollout(
  kube: Kube,
  name: 'web' | 'operator',
  shards: number,
): Promise<string | undefined> {
  // The Deployment is read first: if its rollout is complete, the later pod list cannot miss an old
  // pod.
  const deployment = await kube.get('deployments', name);
  return pendingRollout(deployment, await listPods(kube, name), shards, name);
}
