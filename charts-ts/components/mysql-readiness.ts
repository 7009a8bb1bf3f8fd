import type { V1EnvVar, V1Probe, V1Volume, V1VolumeMount } from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import { PORTS } from '../../common/deployment/kubernetes.ts';
import { EXIT_PIPE_VARIABLE } from '../../common/servers/sync-proxy/mysqld-exit.ts';
import { READINESS_PATH, READINESS_VARIABLE } from '../../common/servers/sync-proxy/readiness.ts';
import { SETTINGS_PATH, httpProbe, scratch, variable } from '../pods.ts';

/*
 * The readiness of a MySQL pod. A session in the mysql container writes it to a file
 * (scripts/mysql-readiness.sh), which the sync proxy serves to the kubelet.
 */

/** A volume of its own, because mysqld's other directories contain passwords. */
const MOUNT = { name: 'readiness', mountPath: '/run/readiness' } as const;

/** A pinned proxy may be from 0.5.0, which responds with 200 to every path. */
const isServed = ({ images }: Settings): boolean => images.syncProxy === '';

export const readinessVolumes = (settings: Settings): V1Volume[] =>
  isServed(settings) ? [scratch(MOUNT.name, '1Mi', 'Memory')] : [];

/** What a container needs to read or write the file, and the pipe that signals mysqld's exit. */
export const readinessAccess = (
  settings: Settings,
  access: 'read' | 'write',
): { env: V1EnvVar[]; mounts: V1VolumeMount[] } =>
  isServed(settings)
    ? {
        env: [
          variable(READINESS_VARIABLE, `${MOUNT.mountPath}/state`),
          variable(EXIT_PIPE_VARIABLE, `${MOUNT.mountPath}/running`),
        ],
        mounts: [access === 'read' ? { ...MOUNT, readOnly: true } : MOUNT],
      }
    : { env: [], mounts: [] };

/**
 * The timeout is long so that a slow primary is not marked as unready. A pod that stops responding
 * does not keep its traffic for this long, because the operator removes it from the Services much
 * sooner.
 */
const TOLERANCE = { timeoutSeconds: 10, failureThreshold: 2 } as const;

/** The mysql container's probe. The port is a number, because a name cannot refer to another container. */
export const readinessProbe = (settings: Settings): V1Probe =>
  isServed(settings)
    ? httpProbe(READINESS_PATH, PORTS.syncProxy, { periodSeconds: 2, ...TOLERANCE })
    : {
        exec: { command: ['sh', `${SETTINGS_PATH}/mysql-ready.sh`] },
        initialDelaySeconds: 2,
        periodSeconds: 3,
        ...TOLERANCE,
      };
