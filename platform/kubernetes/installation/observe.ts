import { isIPv6 } from 'node:net';
import {
  APP,
  LABELS,
  PORTS,
  WORKLOADS,
  type Workload,
} from '../../../common/deployment/kubernetes.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Pod } from '../../../common/kubernetes-client/resources.ts';
import type { OperatorView } from '../../../operator/view.ts';
import type { Observation, ObservedProcess } from '../../maintenance/installation.ts';
import { componentOf, isOver, stateOf } from '../objects.ts';
import { memberStateIn, readMemberState } from '../status/member-state.ts';

const RESPONSE_MS = 5000;

/**
 * Whether a terminating pod is past its grace period. On a lost node, such a pod stays listed
 * indefinitely.
 */
export const isOverdue = ({ metadata: { deletionTimestamp } }: Pod): boolean =>
  deletionTimestamp !== undefined && new Date(deletionTimestamp) < new Date();

/** The pods of one workload or of all, including those that are terminating. */
export async function listPods(kube: Kube, workload?: Workload): Promise<readonly Pod[]> {
  const component = workload === undefined ? '' : `,${LABELS.component}=${workload}`;
  const pods = await kube.list('pods', `${LABELS.name}=${APP}${component}`);
  return pods.filter((pod) => !isOver(pod));
}

/**
 * Returns the active operator's status without waiting for the other operators, because an operator
 * on a lost node never responds.
 */
export function operatorAmong(pods: readonly Pod[]): Promise<OperatorView | null> {
  const addresses = pods
    .filter((pod) => componentOf(pod) === WORKLOADS.operator)
    .flatMap(({ status }) => status.podIP ?? []);
  const acting = addresses.map(async (address) => {
    const url = `http://${isIPv6(address) ? `[${address}]` : address}:${PORTS.operator}/status`;
    const response = await fetch(url, { signal: AbortSignal.timeout(RESPONSE_MS) });
    const status = (await response.json()) as OperatorView;
    if (status.acting) return status;
    throw new Error(`The operator at ${address} is a standby.`);
  });
  return Promise.any(acting).catch(() => null);
}

async function memberState(kube: Kube, pod: string): Promise<Partial<ObservedProcess>> {
  const where = { pod, container: WORKLOADS.mysql };
  const read = kube.exec(where, readMemberState(), { timeoutMs: RESPONSE_MS });
  return memberStateIn(await read.catch(() => ''));
}

/**
 * Observes the pods and the operator. Unlike `holdfast status`, it runs no exec in healthy pods, so
 * it is cheap enough to poll.
 */
export async function observe(kube: Kube): Promise<Observation> {
  const pods = (await listPods(kube)).filter((pod) => !isOverdue(pod));
  const operator = await operatorAmong(pods);
  const processes = await Promise.all(
    pods.map(async (pod): Promise<ObservedProcess> => {
      const { name } = pod.metadata;
      const member = operator?.members.find((one) => one.name === name);
      const own = member?.role === 'unreachable' ? await memberState(kube, name) : {};
      const workload = componentOf(pod);
      const kind = workload === WORKLOADS.edge ? 'nginx' : workload;
      return { name, kind, state: stateOf(pod), ...own };
    }),
  );
  const hasBackups = (await kube.find('statefulSets', WORKLOADS.backup)) !== undefined;
  const backup = processes.find(({ kind, state }) => kind === 'backup' && state === 'running');
  return { operator, processes, backup: hasBackups ? (backup ?? null) : undefined };
}
