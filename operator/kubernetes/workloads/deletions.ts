import { LABELS } from '../../../common/deployment/kubernetes.ts';
import type { Pod } from '../../../common/kubernetes-client/api.ts';

/**
 * How long a deleted primary keeps serving before its switchover, ms. The deletion first makes the
 * kubelet, the container runtime, the controllers and every node's kube-proxy busy. The pod's preStop
 * hook keeps mysqld running meanwhile.
 */
const LINGER_MS = 2000;
/** With a shorter grace period, as in a forced deletion, the switchover cannot wait. */
const LEAST_GRACE_S = 15;

/** Keeps a switchover out of the burst of work that follows the deletion of the primary's pod. */
export class Deletions {
  /** The last such deletion of each member's pod. */
  readonly #last = new Map<string, { readonly uid: string; readonly seenAt: number }>();

  /** Whether this is the primary's pod, and its graceful deletion has only just begun. */
  mayLinger(pod: Pod | undefined, now: number): boolean {
    if (pod?.metadata.labels?.[LABELS.role] !== 'primary') return false;
    const { name, uid, deletionGracePeriodSeconds = 0 } = pod.metadata;
    if (deletionGracePeriodSeconds < LEAST_GRACE_S) return false;
    const last = this.#last.get(name);
    const seenAt = last?.uid === uid ? last.seenAt : now;
    this.#last.set(name, { uid, seenAt });
    return now - seenAt < LINGER_MS;
  }
}
