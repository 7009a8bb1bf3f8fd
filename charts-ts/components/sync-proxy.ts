import type { V1Container, V1EnvVar, V1HostAlias, V1VolumeMount } from '@kubernetes/client-node';
import { amountOf } from '../../common/config/quantity.ts';
import type { Settings } from '../../common/config/settings.ts';
import { PORTS, SYNC_PROXY, memberHost, podNames } from '../../common/deployment/kubernetes.ts';
import { commandOf } from '../../common/deployment/programs.ts';
import { endpointsText } from '../../common/mysql/members.ts';
import { SYNC_PROXIES_SETTING } from '../../common/mysql/sync-proxy.ts';
import { LOOPBACK } from '../../common/names.ts';
import { SYNC_PROXY_NODE_OPTIONS } from '../../common/servers/sync-proxy/launch.ts';
import {
  containerBasics,
  healthProbes,
  listening,
  membersVariable,
  podVariable,
  scratch,
  variable,
} from '../pods.ts';
import type { Plain } from './access.ts';
import { READINESS_MOUNT, READINESS_VARIABLES } from './mysql-readiness.ts';

/* The sync proxy in each MySQL pod. See docs/internals/durability.md. */

/**
 * The host name under which mysqld connects to its proxy. mysqld verifies the source's certificate
 * against this name, so the certificate's wildcard must cover it.
 */
const hostOf = ({ namespace, cluster }: Settings): string =>
  memberHost(SYNC_PROXY, namespace, cluster.domain);

/** Maps the proxy's host name to 127.0.0.1, which the pods of an IPv6 cluster have too. */
export const syncProxyAlias = (settings: Settings): V1HostAlias => ({
  ip: LOOPBACK,
  hostnames: [hostOf(settings)],
});

/** The environment variable that makes the operator use the proxies. */
export const syncProxiesVariable = (settings: Settings): V1EnvVar =>
  variable(
    SYNC_PROXIES_SETTING.variable,
    endpointsText(podNames('mysql').map(() => ({ host: hostOf(settings), port: PORTS.syncProxy }))),
  );

/**
 * Runs a command as the child of a shell that forwards SIGTERM. As PID 1, a Node.js process that is
 * still starting could miss SIGTERM, and delay the pod's deletion by the whole grace period.
 */
const AS_CHILD = ['sh', '-c', `trap 'kill $!; wait $!; exit $?' TERM; "$@" & wait $!`, 'sh'];

/** Records failed syncs across container restarts. It is in memory, since the disk may be failing. */
export const SYNC_PROXY_VOLUME = scratch(SYNC_PROXY, '1Mi', 'Memory');
const STATE_PATH = '/run/sync-proxy';

/** Memory above the request. Under a UID without a compile cache, Node.js needs more to start. */
const BURST_MIB = 64;

const PROBES = healthProbes(SYNC_PROXY);

/**
 * A quarter of mysqld's CPU request, up to 250m. Commits wait for the proxy, and a busy node divides
 * the pod's CPU time in proportion to the requests.
 */
const cpuOf = ({ mysql }: Settings): string =>
  `${Math.min(250, Math.ceil(Math.round(amountOf(mysql.resources.cpu) * 1000) / 4))}m`;

/**
 * The proxy's container.
 * @param data the mount of the member's volume
 */
export const syncProxyContainer = (
  settings: Settings,
  data: Plain<V1VolumeMount>,
): V1Container => ({
  ...containerBasics(settings, 'holdfast', { cpu: cpuOf(settings), memory: '64Mi' }, BURST_MIB),
  name: SYNC_PROXY,
  image: settings.images.syncProxy || settings.images.holdfast,
  ...listening(
    [...AS_CHILD, ...commandOf('sync-proxy', SYNC_PROXY_NODE_OPTIONS)],
    [
      podVariable('MYSQL_MEMBER', 'metadata.name'),
      membersVariable(settings),
      variable('MYSQL_DATA_DIRECTORY', `${data.mountPath}/data`),
      variable('SYNC_PROXY_STATE_FILE', `${STATE_PATH}/failed-syncs.json`),
      variable('SYNC_PROXY_PORT', PORTS.syncProxy),
      ...READINESS_VARIABLES,
    ],
  ),
  ports: [{ name: SYNC_PROXY, containerPort: PORTS.syncProxy }],
  startupProbe: PROBES.startupProbe,
  // A frozen proxy does not handle SIGTERM, so the pod's grace period would only delay its restart.
  livenessProbe: Object.assign({ terminationGracePeriodSeconds: 1 }, PROBES.livenessProbe),
  volumeMounts: [
    { ...data, readOnly: true },
    { name: SYNC_PROXY_VOLUME.name, mountPath: STATE_PATH },
    { ...READINESS_MOUNT, readOnly: true },
  ],
});
