import type {
  V1PolicyRule,
  V1Role,
  V1RoleBinding,
  V1ServiceAccount,
} from '@kubernetes/client-node';
import type { ApiObjectMetadata } from 'cdk8s';
import type { Workload } from '../common/deployment/kubernetes.ts';
import { metaOf, type Manifest } from './objects.ts';

const RBAC = 'rbac.authorization.k8s.io';

export const rule = (
  apiGroup: string,
  resource: string,
  verbs: string[],
  names?: string[],
): V1PolicyRule => ({
  apiGroups: [apiGroup],
  resources: [resource],
  ...(names === undefined ? {} : { resourceNames: names }),
  verbs,
});

/**
 * Rules that grant access to the named Secrets. The `create` permission applies to all Secrets,
 * because Kubernetes cannot restrict it by name.
 */
export function onSecrets(access: 'read' | 'write', names: string[]): V1PolicyRule[] {
  // A rule without names would cover all Secrets.
  if (names.length === 0) return [];
  if (access === 'read') return [rule('', 'secrets', ['get', 'watch'], names)];
  return [rule('', 'secrets', ['create']), rule('', 'secrets', ['get', 'watch', 'patch'], names)];
}

/** A Role, and its binding to a ServiceAccount. */
export const boundRole = (
  subject: { readonly name: string; readonly namespace: string },
  metadata: ApiObjectMetadata,
  rules: V1PolicyRule[],
): readonly Manifest[] => [
  { apiVersion: `${RBAC}/v1`, kind: 'Role', metadata, rules } satisfies V1Role,
  {
    apiVersion: `${RBAC}/v1`,
    kind: 'RoleBinding',
    metadata,
    roleRef: { apiGroup: RBAC, kind: 'Role', name: metadata.name ?? '' },
    subjects: [{ kind: 'ServiceAccount', ...subject }],
  } satisfies V1RoleBinding,
];

/** The ServiceAccount of a workload, with its permissions. */
export const account = (
  name: Workload,
  namespace: string,
  rules: V1PolicyRule[],
): readonly Manifest[] => [
  {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: metaOf(name),
    automountServiceAccountToken: false,
  } satisfies V1ServiceAccount,
  ...boundRole({ name, namespace }, metaOf(name), rules),
];
