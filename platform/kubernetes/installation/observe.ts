import { isIPv6 } from 'node:net';
import { PORTS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Pod } from '../../../common/kubernetes-client/resources.ts';
import type { OperatorView } from '../../../operator/view.ts';
import type { Observation, ObservedProcess } from '../../maintenance/installation.ts';
import { listPods } from '../access/in-pods.ts';
import { componentOf, stateOf } from '../objects.ts';
import { heldFor, memberStateIn, readMemberState } from '../status/member-state.ts';

const RESPONSE_MS = 5000;

/**
 * Whether a terminating pod is past its grace period. On a lost node, such a pod stays listed
 * indefinitely.
 */
export const isOverdue = ({ metadata: { deletionTimestamp } }: Pod): boolean =>
  deletionTimestamp !== undefined && new Date(deletionTimestamp) < new Date();

/** Fetches JSON from a pod, inside the cluster. @throws Error if the pod does not respond */
export async function fetchFromPod<T>(
  { metadata, status }: Pod,
  port: number,
  path: string,
): Promise<T> {
  const { podIP: address } = status;
  if (address === undefined) throw new Error(`The pod ${metadata.name} has no address.`);
  const url = `http://${isIPv6(address) ? `[${address}]` : address}:${port}${path}`;
  const response = await fetch(url, { signal: AbortSignal.timeout(RESPONSE_MS) });
  return (await response.json()) as T;
}

/**
 * Returns the active operator's status without waiting for the other operators, because an operator
 * on a lost node never responds.
 */
export function operatorAmong(pods: readonly Pod[]): Promise<OperatorView | null> {
  const operators = pods.filter((pod) => componentOf(pod) === WORKLOADS.operator);
  const acting = operators.map(async (pod) => {
    const status = await fetchFromPod<OperatorView>(pod, PORTS.operator, '/status');
    if (status.acting) return status;
    throw new Error(`The operator ${pod.metadata.name} is a standby.`);
  });
  return Promise.any(acting).catch(() => null);
}

async function memberState(kube: Kube, pod: string): Promise<Partial<ObservedProcess>> {
  const where = { pod, container: WORKLOADS.mysql };
  const read = kube.exec(where, readMemberState(), { timeoutMs: RESPONSE_MS });
  const output = await read.catch(() => '');
  return memberStateIn(output, output === '' && (await heldFor(kube)) === pod);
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
