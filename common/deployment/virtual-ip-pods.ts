/* Constants for the virtual IP on Kubernetes, shared by the manifests, the agent and the CLI. */

/** The name of the DaemonSet, its container and its ServiceAccount. */
export const KEEPALIVED = 'keepalived';

/** keepalived's files in its container. */
export const KEEPALIVED_DIRECTORY = '/run/keepalived';

/** The namespace of the DaemonSet, which needs the `privileged` Pod Security level. */
export const virtualIpNamespace = (namespace: string): string => `${namespace}-virtual-ip`;

/** The annotation on keepalived pods that holds the virtual IP. */
export const ADDRESS_ANNOTATION = 'holdfast/virtual-ip';

/** The annotation on keepalived pods that holds `edge.virtualIp.priorities`, comma-separated. */
export const PRIORITIES_ANNOTATION = 'holdfast/priorities';

/** A node label that overrides the node's VRRP priority from `edge.virtualIp.priorities`. */
export const PRIORITY_LABEL = 'holdfast/edge-priority';

/** The ports of the virtual IP. */
export const VIRTUAL_PORTS = { http: 80, https: 443 } as const;
