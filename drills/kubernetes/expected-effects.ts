import { componentOf, has, podsOf, startsOf, type Pod } from '../../platform/kubernetes/objects.ts';
import { primaryMovedFrom } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';
import type { ClusterStage } from './cluster.ts';
import { redisMaster } from './roles.ts';

/* Each function waits for an expected effect of a fault, and describes it for the evidence. */

const EVERY_MS = 200;

export const primaryMoved = (stage: ClusterStage, name: string): Promise<string> =>
  primaryMovedFrom(stage, name, EVERY_MS);

/**
 * Waits for a Redis master with replicas. That may be the old master, if it restarted before the
 * Sentinels noticed.
 */
export const redisMasterFollowed = async (stage: ClusterStage): Promise<string> =>
  await untilEffect(
    'A Redis master with replicas',
    { signal: stage.signal, everyMs: EVERY_MS },
    async () => `${await redisMaster(stage)} is the Redis master.`,
  );

export const leaderMoved = async ({ stack, signal }: ClusterStage, old: Pod): Promise<string> =>
  await untilEffect('The election of another operator', { signal, everyMs: EVERY_MS }, async () => {
    const pod = (await stack.leader(signal))?.pod.metadata;
    return pod === undefined || pod.uid === old.metadata.uid
      ? null
      : `${pod.name} is the active operator.`;
  });

/** Waits until a pod is gone and its component has as many ready pods as before. */
export async function podReplaced(
  { stack, signal }: ClusterStage,
  old: Pod,
  before: readonly Pod[],
): Promise<string> {
  const component = componentOf(old);
  const wanted = podsOf(before, component).length;
  const known = new Set(before.map((pod) => pod.metadata.uid));
  const { name, uid } = old.metadata;
  return await untilEffect(
    `A ready pod in place of ${name}`,
    { signal, everyMs: EVERY_MS },
    async () => {
      const pods = await stack.pods(signal, component);
      const ready = podsOf(pods, component).filter((pod) => has(pod, 'Ready'));
      const added = ready.find((pod) => !known.has(pod.metadata.uid))?.metadata;
      const isGone = !pods.some((pod) => pod.metadata.uid === uid);
      if (!isGone || ready.length < wanted || added === undefined) return null;
      return `The pod ${name} was deleted; ${added.name} (${added.uid}) is ready in its place.`;
    },
  );
}

/**
 * Waits until mysqld responds in a member's replacement pod. Unlike readiness, this does not depend
 * on whether the operator and the other members have found the new pod.
 */
export async function memberRestarted({ stack, signal }: ClusterStage, old: Pod): Promise<void> {
  const { name, uid } = old.metadata;
  const script = '[ "$POD_UID" != "$1" ] && . /etc/holdfast/mysql-client.sh && query "DO 1"';
  await untilEffect(`mysqld in a new pod ${name}`, { signal, everyMs: 1000 }, () =>
    stack.kubectl.exec({ pod: name, container: 'mysql' }, script, { signal, args: [uid] }),
  );
}

export async function containerRestarted(
  { stack, signal }: ClusterStage,
  old: Pod,
  container: string,
): Promise<string> {
  const { name } = old.metadata;
  const statusIn = ({ status }: Pod) =>
    status.containerStatuses?.find((one) => one.name === container);
  const before = statusIn(old);
  return await untilEffect(`The restart of ${name}`, { signal, everyMs: EVERY_MS }, async () => {
    const now = statusIn(await stack.pod(name, signal));
    if (now?.state?.running === undefined || now.containerID === before?.containerID) return null;
    return `${container} of ${name} was restarted; restart count: ${now.restartCount}.`;
  });
}

/** Waits until Kubernetes no longer reports the node as ready. */
export const nodeLost = async ({ stack, signal }: ClusterStage, name: string): Promise<string> =>
  await untilEffect(`The loss of ${name}`, { signal, everyMs: EVERY_MS }, async () => {
    const node = (await stack.nodes(signal)).find((one) => one.metadata.name === name);
    return node !== undefined && has(node, 'Ready') ? null : `${name} is not ready.`;
  });

/** Waits until each of the given pods has been replaced, or its containers have restarted. */
export async function allRestarted(
  { stack, signal }: ClusterStage,
  before: readonly Pod[],
): Promise<string> {
  const old = new Set(before.map(startsOf));
  return await untilEffect(
    'The restart of all affected pods',
    { signal, everyMs: 1000 },
    async () => {
      const isUnchanged = (await stack.pods(signal)).some((pod) => old.has(startsOf(pod)));
      return isUnchanged ? null : `All ${before.length} affected pods were restarted.`;
    },
  );
}
