import { PORTS } from '../../common/deployment/kubernetes.ts';
import { EXIT_PIPE_VARIABLE } from '../../common/servers/sync-proxy/mysqld-exit.ts';
import { READINESS_PATH, READINESS_VARIABLE } from '../../common/servers/sync-proxy/readiness.ts';
import { httpProbe, scratch, variable } from '../pods.ts';

/*
 * The readiness of a MySQL pod. A session in the mysql container writes it to a file
 * (scripts/mysql-readiness.sh), which the sync proxy serves to the kubelet.
 */

/** A volume of its own, because mysqld's other directories contain passwords. */
export const READINESS_VOLUME = scratch('readiness', '1Mi', 'Memory');
export const READINESS_MOUNT = {
  name: READINESS_VOLUME.name,
  mountPath: '/run/readiness',
} as const;

/** The paths of that file, and of the pipe that signals mysqld's exit. */
export const READINESS_VARIABLES = [
  variable(READINESS_VARIABLE, `${READINESS_MOUNT.mountPath}/state`),
  variable(EXIT_PIPE_VARIABLE, `${READINESS_MOUNT.mountPath}/running`),
] as const;

/** The mysql container's probe. The port is a number, because a name cannot refer to another container. */
export const READINESS_PROBE = httpProbe(READINESS_PATH, PORTS.syncProxy, {
  periodSeconds: 2,
  // The timeout is long so that a slow primary is not marked as unready. A pod that stops responding
  // does not keep its traffic for this long, because the operator removes it from the Services much
  // sooner.
  timeoutSeconds: 10,
  failureThreshold: 2,
});
