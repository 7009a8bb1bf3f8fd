import { shardsKnownTo, type WithEnvironment } from '../../../common/deployment/shards.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Meta } from '../../../common/kubernetes-client/resources.ts';
import { listPods } from './observe.ts';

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
 * A web process that knows one shard writes without the generation check, so no handover may begin
 * while one runs or can still be started. A terminating pod counts: its node may only be cut off.
 * @returns undefined when all web pods know the shards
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

/** {@link pendingRollout} in a namespace. @throws ApiError */
export async function observeRollout(
  kube: Kube,
  name: 'web' | 'operator',
  shards: number,
): Promise<string | undefined> {
  // First: once its rollout is complete, the list cannot miss an old pod.
  const deployment = await kube.get('deployments', name);
  return pendingRollout(deployment, await listPods(kube, name), shards, name);
}
