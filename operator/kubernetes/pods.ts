import { LABELS, WORKLOADS, type Workload } from '../../common/deployment/kubernetes.ts';
import type { Pod } from '../../common/kubernetes-client/api.ts';
import type { MemberNotice } from '../ports.ts';

/** The kinds of change in a watch. */
export type ChangeType = 'ADDED' | 'MODIFIED' | 'DELETED';

const ENDED = new Set(['Failed', 'Succeeded']);

/** Whether a pod is in a terminal phase, so that none of its containers will run again. */
export const hasEnded = (pod: Pod | undefined): boolean => ENDED.has(pod?.status?.phase ?? '');

/** A cache of the pods, as the API server has reported them. */
export class Pods {
  readonly #pods = new Map<string, Pod>();
  /** The UID of the last pod in which each member's mysqld ran, keyed by member name. */
  readonly #lastRunning = new Map<string, string>();
  #updateRevision: string | undefined;
  #isListed = false;

  /** Whether a list request has ever succeeded. Until then, the cache may lack any pod. */
  get isListed(): boolean {
    return this.#isListed;
  }

  /** All pods, or those of one workload. */
  all(workload?: Workload): readonly Pod[] {
    const pods = [...this.#pods.values()];
    return workload === undefined
      ? pods
      : pods.filter((pod) => componentOf(pod) === WORKLOADS[workload]);
  }

  get(name: string): Pod | undefined {
    return this.#pods.get(name);
  }

  /** Replaces the whole cache with the result of a list request. */
  replace(pods: readonly Pod[]): void {
    this.#isListed = true;
    this.#pods.clear();
    for (const pod of pods) this.#put(pod);
  }

  /** Applies one watch event to the cache. */
  apply(type: ChangeType, pod: Pod): void {
    if (type === 'DELETED') this.#pods.delete(pod.metadata.name);
    else this.#put(pod);
  }

  /** The target revision of the MySQL StatefulSet; undefined while it is unknown. */
  set updateRevision(revision: string | undefined) {
    this.#updateRevision = revision;
  }

  /**
   * Reports whether a member's pod is shutting down (`leaving`), or has yet to be replaced by a
   * rollout (`outdated`). A member also counts as leaving if mysqld has not run in its replacement
   * pod yet. The reason is that after a forced deletion, Kubernetes creates the replacement while
   * the old mysqld is still running.
   */
  notice(member: string): MemberNotice {
    const pod = this.#pods.get(member);
    const ran = this.#lastRunning.get(member);
    const replaced = ran !== undefined && pod?.metadata.uid !== ran;
    const revision = pod?.metadata.labels?.['controller-revision-hash'];
    return {
      leaving: replaced || pod?.metadata.deletionTimestamp !== undefined || hasEnded(pod),
      outdated:
        this.#updateRevision !== undefined &&
        revision !== undefined &&
        revision !== this.#updateRevision,
    };
  }

  #put(pod: Pod): void {
    const { name, uid } = pod.metadata;
    this.#pods.set(name, pod);
    const server = pod.status?.containerStatuses?.find(
      (container) => container.name === WORKLOADS.mysql,
    );
    if (componentOf(pod) === WORKLOADS.mysql && server?.state?.running !== undefined) {
      this.#lastRunning.set(name, uid);
    }
  }
}

/** The workload of a pod, by its label. */
export const componentOf = ({ metadata }: Pod): string | undefined =>
  metadata.labels?.[LABELS.component];
