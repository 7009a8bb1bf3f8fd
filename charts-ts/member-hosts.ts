import type { V1ConfigMap, V1Container, V1PodSpec, V1VolumeMount } from '@kubernetes/client-node';
import type { Settings } from '../common/config/settings.ts';
import { PORTS, SYNC_PROXY, podNames } from '../common/deployment/kubernetes.ts';
import { SHARDS_VARIABLE } from '../common/deployment/shard-names.ts';
import { admissionVariable } from './admission.ts';
import type { Plain } from './components/access.ts';
import { metaOf, podService, servicePort, type Manifest } from './objects.ts';
import { domainOf, scratch, script } from './pods.ts';

/*
 * Stable addresses for the MySQL members. Each member has a ClusterIP Service. In every pod that
 * connects to MySQL, the hosts file maps the member's host name to that ClusterIP. The host names
 * are still those of the StatefulSet, because certificates and replication metadata contain those
 * names.
 */

const NAME = 'member-hosts';
const SCRIPT_MOUNT: V1VolumeMount = {
  name: NAME,
  mountPath: '/etc/holdfast-hosts',
  readOnly: true,
};
const SCRIPT = `${SCRIPT_MOUNT.mountPath}/hosts.sh`;

/**
 * Mounts a writable hosts file at /etc/hosts, because only root may write the file that the kubelet
 * provides.
 */
const HOSTS_MOUNT = { name: 'hosts', mountPath: '/etc/hosts', subPath: 'hosts' } as const;

/**
 * The script that writes the MySQL members' ClusterIPs to a pod's hosts file: `hosts.sh`, preceded
 * by this installation's member names and DNS domain.
 */
export const hostsScript = (settings: Settings): string =>
  `members='${podNames('mysql').join(' ')}'\ndomain=${domainOf(settings)}\n${script('hosts.sh')}`;

/** The ConfigMap that {@link withMemberHosts} mounts. */
export const memberHostsConfig = (settings: Settings): Manifest =>
  ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: metaOf('mysql', NAME),
    data: { 'hosts.sh': hostsScript(settings) },
  }) satisfies V1ConfigMap;

/**
 * One ClusterIP Service for each MySQL pod, which gives it an address that survives pod restarts.
 */
export function memberServices(): readonly Manifest[] {
  const ports = [
    servicePort('mysql', PORTS.mysql),
    servicePort('mysql-admin', PORTS.mysqlAdmin),
    servicePort(SYNC_PROXY, PORTS.syncProxy),
  ];
  return podNames('mysql').map((pod) => podService('mysql', pod, ports));
}

/**
 * Gives a pod a hosts file with the members' ClusterIPs. An init container creates the file, and a
 * background process in the first container keeps it up to date.
 * @param awaitsAdmission whether the init container, and so the whole pod, waits for the operator
 */
export function withMemberHosts(pod: Plain<V1PodSpec>, { awaitsAdmission = true } = {}): V1PodSpec {
  const {
    initContainers = [],
    containers: [first, ...others],
    volumes = [],
  } = pod;
  if (first === undefined) throw new Error('The pod needs a container.');
  const main: Plain<V1Container> = first;
  const { image, imagePullPolicy, resources, securityContext } = main;
  const env = main.env?.filter(({ name }) => name === SHARDS_VARIABLE) ?? [];
  if (awaitsAdmission) env.push(admissionVariable());
  const create = {
    name: 'hosts',
    image,
    imagePullPolicy,
    resources,
    securityContext,
    command: ['bash', SCRIPT, 'create', '/hosts/hosts'],
    ...(env.length === 0 ? {} : { env }),
    volumeMounts: [SCRIPT_MOUNT, { name: 'hosts', mountPath: '/hosts' }],
  } as V1Container;
  return {
    ...pod,
    initContainers: [create, ...initContainers],
    containers: [
      watchingHosts(main),
      ...others.map((other) => withMounts(other, { ...HOSTS_MOUNT, readOnly: true })),
    ],
    volumes: [...volumes, { name: NAME, configMap: { name: NAME } }, scratch('hosts', '1Mi')],
  };
}

/**
 * Makes a container run a background process that keeps the hosts file up to date. An init
 * container that waits for MySQL also needs this process: just after a reinstallation, DNS caches
 * still return the addresses of the deleted Services.
 * @param secret an environment variable that the background process must not inherit
 */
export function watchingHosts(container: Plain<V1Container>, secret?: string): V1Container {
  if (container.command === undefined) throw new Error(`${container.name} needs a command.`);
  const bash = secret === undefined ? 'bash' : `env -u ${secret} bash`;
  const watch = ['sh', '-c', `${bash} ${SCRIPT} watch /etc/hosts & exec "$@"`, 'sh'];
  const command = [...watch, ...container.command];
  return withMounts({ ...container, command }, SCRIPT_MOUNT, HOSTS_MOUNT);
}

const withMounts = (
  container: Plain<V1Container>,
  ...mounts: readonly V1VolumeMount[]
): V1Container => ({ ...container, volumeMounts: [...(container.volumeMounts ?? []), ...mounts] });
