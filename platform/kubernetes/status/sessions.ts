import {
  passwordVariable,
  SETTINGS_VARIABLE,
} from '../../../common/deployment/gateway-settings.ts';
import { PORTS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { SESSIONS_PATH, TOKEN_PREFIX } from '../../../common/deployment/sessions-api.ts';
import { shardNamespace } from '../../../common/deployment/shard-names.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { HttpResponse } from '../../../common/system/http.ts';
import { GATEWAY_TIMEOUT_MS, gatherSessions } from '../../sessions/gather.ts';
import type { SessionsView } from '../../sessions/view.ts';
import { podsIn, sendToOperator } from '../access/in-pods.ts';
import { componentOf } from '../objects.ts';
import { shardsIn } from '../shard-count.ts';

const EXEC_TIMEOUT_MS = 20_000;
const SECONDS = GATEWAY_TIMEOUT_MS / 1000;

/**
 * The command that requests the sessions inside a gateway's container. It derives the token there,
 * which keeps it out of the API server's audit log. It avoids Node.js, because a second Node.js
 * process would count against the container's memory limit.
 */
export const requestCommand = (port: number): readonly string[] => [
  'bash',
  '-c',
  `token=$({ printf %s '${TOKEN_PREFIX}'; cat "$${SETTINGS_VARIABLE}/${passwordVariable(0)}"; } | sha256sum)
  exec 3<>/dev/tcp/127.0.0.1/${port} || exit
  printf 'GET ${SESSIONS_PATH} HTTP/1.0\\r\\nauthorization: Bearer %s\\r\\n\\r\\n' "\${token%% *}" >&3
  timeout ${SECONDS} cat <&3 || { echo 'no response within ${SECONDS} s' >&2; exit 1; }`,
];

/** Parses the output of {@link requestCommand}. @throws Error if it is no HTTP response */
export function responseIn(output: string): HttpResponse {
  const status = /^HTTP\/\S+ (\d{3})/.exec(output)?.[1];
  if (status === undefined) throw new Error('it closed the connection');
  return { status: Number(status), body: output.slice(output.indexOf('\r\n\r\n') + 4) };
}

/**
 * Lists the sessions of the installation in a namespace. It needs the permission for `pods/exec`.
 * @param only lists only this shard
 * @throws NotRunningError if the namespace has no installation
 */
export async function kubernetesSessions(kube: Kube, only?: number): Promise<SessionsView> {
  const pods = await podsIn(kube);
  const command = requestCommand(PORTS.gatewayMetrics);
  // Include terminating pods, which serve their clients until the grace period ends.
  const gateways = pods
    .filter((pod) => componentOf(pod) === WORKLOADS.gateway)
    .map(({ metadata: { name } }) => ({
      name,
      request: async () => {
        const where = { pod: name, container: WORKLOADS.gateway };
        return responseIn(await kube.exec(where, command, { timeoutMs: EXEC_TIMEOUT_MS }));
      },
    }));
  return gatherSessions(
    {
      gateways,
      shards: shardsIn(pods),
      sendToOperator: (shard, order) =>
        sendToOperator(kube.in(shardNamespace(kube.namespace, shard)), order),
    },
    only,
  );
}
