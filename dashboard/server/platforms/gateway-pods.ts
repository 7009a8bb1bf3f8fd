import { PORTS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import type { Pod } from '../../../platform/kubernetes/objects.ts';
import type { InstalledStack } from '../../../platform/kubernetes/status/installed-stack.ts';
import { metricsAt } from '../gateway-metrics.ts';
import type { SeenGateway } from './platform.ts';
import { startOf, type Slot } from './pod-slots.ts';

/**
 * Polls gateway pods through port forwarding, which the network policies do not restrict.
 * @param slots the running gateways, each with its display name and pod
 */
export async function pollGatewayPods(
  { forwards, kube }: InstalledStack,
  slots: readonly Slot[],
): Promise<SeenGateway> {
  const metricsOf = (pod: Pod): Promise<string | null> =>
    forwards
      .to(pod, PORTS.gatewayMetrics)
      .then(metricsAt)
      .catch(() => null);
  const polls = slots.map(async (slot) => ({
    name: slot.name,
    start: startOf(slot),
    metrics: slot.pod === undefined ? null : await metricsOf(slot.pod),
  }));
  const host = `${WORKLOADS.gateway}.${kube.namespace}.svc`;
  return {
    address: `${host}:${PORTS.gateway}`,
    readAddress: `${host}:${PORTS.gatewayRead}`,
    processes: await Promise.all(polls),
  };
}
