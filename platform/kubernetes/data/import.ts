import { NO_TIMEOUT_MS } from '../../../common/async/no-timeout.ts';
import { EXEC_ROOT_CLIENT, PORTS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { CLIENT_OPTIONS, type Cluster } from '../../../data/import/cluster.ts';
import { Forwards } from '../access/forwards.ts';
import { primaryIn } from '../access/in-pods.ts';
import { memberTls } from '../access/member-tls.ts';

const CLIENT = `${EXEC_ROOT_CLIENT} "$@"`;

/** Gives an import access to the installation's primary, through exec and port forwarding. */
export function kubernetesCluster(kube: Kube): Cluster {
  const forwards = new Forwards(kube);
  return {
    async primary() {
      const pod = await primaryIn(kube);
      if (pod === undefined) return undefined;
      const { name } = pod.metadata;
      return {
        name,
        async endpoint() {
          const tls = await memberTls(kube);
          return { host: '127.0.0.1', port: await forwards.to(pod, PORTS.mysql), tls };
        },
        asRoot: (input, signal) =>
          kube.exec({ pod: name, container: WORKLOADS.mysql }, CLIENT, {
            args: CLIENT_OPTIONS,
            input,
            signal,
            // Dropping a large staging database is slow. The signal aborts after a failover.
            timeoutMs: NO_TIMEOUT_MS,
          }),
      };
    },
    close: () => forwards.close(),
  };
}
