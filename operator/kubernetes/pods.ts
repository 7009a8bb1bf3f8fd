import { LABELS, WORKLOADS, type Workload } from '../../common/deployment/kubernetes.ts';
import type { Pod } from '../../common/kubernetes-client/api.ts';
import type { MemberNotice } from '../ports.ts';

/** The kinds of change in a watch. */
export type ChangeType = 'ADDED' | 'MODIFIED' | 'DELETED';

const ENDED = new Set(['Failed', 'Succeeded']);

/**
 * Pods of 0.2.0 have none, and a DNS cache can hide a replaced member from them. They do not count as
 * outdated, so that a rollout first promotes the lowest ordinal, whose address has not changed yet.
 */
const hasHostsFile = (pod: Pod | undefined): boolean =>
  pod?.spec.initContainers?.some(({ name }) => name === 'hosts') === true;

/** Remembers the pods, as the API server has reported them. */
export class Pods {
  readonly #pods = new Map<string, Pod>();
  /** The last pod in which a member's server ran: its uid, by the member's name. */
  readonly #lastRunning = new Map<string, string>();
  #updateRevision: string | undefined;

  /** All pods, or those of one workload. */
  all(workload?: Workload): readonly Pod[] {
    const pods = [...this.#pods.values()];
    return workload === undefined
      ? pods
      : pods.filter((pod) => componentOf(pod) === WORKLOADS[workload]);
  }

  /** A pod by its name. */
  get(name: string): Pod | undefined {
    return this.#pods.get(name);
  }

  /** Replaces all, after a list. */
  replace(pods: readonly Pod[]): void {
    this.#pods.clear();
    for (const pod of pods) this.#put(pod);
  }

  /** Takes one change of a watch. */
  apply(type: ChangeType, pod: Pod): void {
    if (type === 'DELETED') this.#pods.delete(pod.metadata.name);
    else this.#put(pod);
  }

  /** The revision that a rollout of MySQL brings; undefined while it is unknown. */
  set updateRevision(revision: string | undefined) {
    this.#updateRevision = revision;
  }

  /**
   * What is known about a member's pod. A pod that was deleted by force disappears at once, and
   * another of the same name appears, while its server still runs. So the member is leaving until
   * the server of the other pod runs.
   */
  notice(member: string): MemberNotice {
    const pod = this.#pods.get(member);
    const ran = this.#lastRunning.get(member);
    const replaced = ran !== undefined && pod?.metadata.uid !== ran;
    const revision = pod?.metadata.labels?.['controller-revision-hash'];
    return {
      leaving:
        replaced ||
        pod?.metadata.deletionTimestamp !== undefined ||
        ENDED.has(pod?.status?.phase ?? ''),
      outdated:
        hasHostsFile(pod) &&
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
