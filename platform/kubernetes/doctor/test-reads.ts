import { PORTS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { LOOPBACK } from '../../../common/names.ts';
import { testRead, type TestRead } from '../../doctor/test-reads.ts';
import { Forwards } from '../access/forwards.ts';
import { podsOf, stateOf, type Pod } from '../objects.ts';

/**
 * Reads from MySQL through each nginx and gateway pod that is ready.
 * @throws ApiError if port forwarding is forbidden
 */
export async function testReadsIn(kube: Kube, pods: readonly Pod[]): Promise<readonly TestRead[]> {
  const forwards = new Forwards(kube);
  const through = (workload: 'edge' | 'gateway', port: number): Promise<TestRead>[] =>
    podsOf(pods, WORKLOADS[workload])
      .filter((pod) => stateOf(pod) === 'running')
      .map(async (pod) =>
        testRead(pod.metadata.name, { host: LOOPBACK, port: await forwards.to(pod, port) }),
      );
  try {
    return await Promise.all([
      ...through('edge', PORTS.edgeHealth),
      ...through('gateway', PORTS.gatewayMetrics),
    ]);
  } finally {
    forwards.close();
  }
}
