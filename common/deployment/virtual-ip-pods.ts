/* What the manifests, the agent and the CLI share about the virtual IP on Kubernetes. */

/** The DaemonSet, its container and its ServiceAccount. */
export const KEEPALIVED = 'keepalived';

/** keepalived's files in its container. */
export const KEEPALIVED_DIRECTORY = '/run/keepalived';

/** The namespace of the DaemonSet, which needs the `privileged` Pod Security level. */
export const virtualIpNamespace = (namespace: string): string => `${namespace}-virtual-ip`;

/** On a keepalived pod: the virtual IP. */
export const ADDRESS_ANNOTATION = 'holdfast/virtual-ip';

/** On a keepalived pod: `edge.virtualIp.priorities`, separated by commas. */
export const PRIORITIES_ANNOTATION = 'holdfast/priorities';

/** On a node: its VRRP priority, instead of the one from `edge.virtualIp.priorities`. */
export const PRIORITY_LABEL = 'holdfast/edge-priority';

/** The ports of the virtual IP. */
export const VIRTUAL_PORTS = { http: 80, https: 443 } as const;
