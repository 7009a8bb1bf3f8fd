import type { V1Container, V1EnvVar } from '@kubernetes/client-node';
import type { Settings } from '../../common/config/settings.ts';
import { EXPORTER, PORTS } from '../../common/deployment/kubernetes.ts';
import {
  EXPORTER_PASSWORD_VARIABLE,
  exporterOptions,
} from '../../common/servers/mysql/exporter.ts';
import { PORT_NAMES } from '../monitoring/targets.ts';
import { containerBasics, scratch, variable } from '../pods.ts';

/* Prometheus's mysqld_exporter in each MySQL pod. See docs/guides/monitoring.md. */

/** Holds the password that mysql.sh generates for this pod. The exporter can read no other. */
export const EXPORTER_VOLUME = scratch(EXPORTER, '1Mi', 'Memory');
export const EXPORTER_MOUNT = { name: EXPORTER, mountPath: '/run/exporter' } as const;

export const PASSWORD_FILE_VARIABLE = 'MONITOR_PASSWORD_FILE';
/** Makes mysql.sh write the password and create the account. */
export const PASSWORD_FILE: V1EnvVar = variable(
  PASSWORD_FILE_VARIABLE,
  `${EXPORTER_MOUNT.mountPath}/password`,
);

const REQUEST_MIB = 32;
const LIMIT_MIB = 256;

/**
 * A pod is unready while any of its containers is down, so this container has no probes, and its
 * shell restarts the exporter. The data limit ends the exporter before it reaches the container's
 * memory limit, at which the kernel would kill the shell too. Each thread's stack counts against it.
 */
const KEEP_RUNNING = `trap 'exit 0' TERM
ulimit -s 1024
ulimit -d ${(LIMIT_MIB - REQUEST_MIB) * 1024}
while :; do
  if [ -s "$${PASSWORD_FILE_VARIABLE}" ]; then
    ${EXPORTER_PASSWORD_VARIABLE}=\`cat "$${PASSWORD_FILE_VARIABLE}"\` "$@" &
    wait $!
    echo "holdfast: mysqld_exporter exited with code $?, and will be restarted" >&2
  fi
  sleep 2 &
  wait $!
done`;

export const exporterContainer = (settings: Settings): V1Container => ({
  ...containerBasics(
    settings,
    'mysqlExporter',
    { cpu: '10m', memory: `${REQUEST_MIB}Mi` },
    LIMIT_MIB - REQUEST_MIB,
  ),
  name: EXPORTER,
  command: ['sh', '-c', KEEP_RUNNING, 'sh', '/bin/mysqld_exporter'],
  args: [...exporterOptions(PORTS.mysql, `:${PORTS.mysqlExporter}`)],
  env: [PASSWORD_FILE, variable('GOMAXPROCS', 1)],
  ports: [{ name: PORT_NAMES.mysql, containerPort: PORTS.mysqlExporter }],
  volumeMounts: [{ ...EXPORTER_MOUNT, readOnly: true }],
});
