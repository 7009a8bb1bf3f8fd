import { Type, type TUnsafe } from '@sinclair/typebox';
import { CLUSTER_DOMAIN } from '../../deployment/kubernetes.ts';
import { flag, section, text } from '../kinds.ts';
import { DNS_SUBDOMAIN, listOf } from '../kubernetes-kinds.ts';

const apiServerPorts = Type.Unsafe<number[]>({
  type: 'array',
  items: { type: 'integer', minimum: 1, maximum: 65_535 },
  minItems: 1,
  default: [443, 6443, 8443, 16_443],
  expected: 'a list of ports',
  normalize: (value: unknown) => [...new Set(listOf(value).map(Number))],
  description:
    'Ports on which the NetworkPolicy lets the operator reach the API server: those of the Service `kubernetes` and of its endpoints.',
});

/** The `cluster` section: properties of the target Kubernetes cluster. */
export const cluster = section(
  {
    domain: text(CLUSTER_DOMAIN, {
      description: 'The DNS domain of the cluster. Set it before the first kubectl apply.',
      pattern: `^${DNS_SUBDOMAIN}$`,
      expected: `a DNS name such as ${CLUSTER_DOMAIN}, without a trailing dot`,
    }),
    apiServerPorts,
    assignsUserIds: flag(false, {
      description:
        'The cluster assigns user and group IDs to pods, as OpenShift does, so the manifests set none. Set it before the first kubectl apply.',
    }),
  },
  'kubernetes',
);

const creates = (description: string): TUnsafe<boolean> => flag(true, { description });

/** The `create` section: toggles for objects that a cluster administrator may provide or omit. */
export const create = section(
  {
    namespace: creates('Whether the manifests contain the Namespace. Otherwise it must exist.'),
    priorityClasses: creates('Whether the manifests contain two PriorityClasses.'),
    networkPolicies: creates('Whether the manifests contain NetworkPolicies.'),
    redisClaims: creates(
      'Whether Redis pods get the unused claims of `redis.storage`. Immutable after the first kubectl apply.',
    ),
  },
  'kubernetes',
);

export const imagePullSecrets = Type.Unsafe<string[]>({
  type: 'array',
  items: { type: 'string', pattern: `^${DNS_SUBDOMAIN}$` },
  default: [],
  expected: 'a list of names of Secrets',
  normalize: listOf,
  platform: 'kubernetes',
  description: 'Secrets in the namespace with credentials for image registries, for all pods.',
});
