import type { V1PolicyRule, V1Role, V1RoleBinding } from '@kubernetes/client-node';
import type { ApiObjectMetadata } from 'cdk8s';
import { WORKLOADS } from '../common/kubernetes.ts';
import type { Manifest } from './objects.ts';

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

/** A Role, and its binding to the ServiceAccount of the operator in a namespace. */
export const operatorRole = (
  namespace: string,
  metadata: ApiObjectMetadata,
  rules: V1PolicyRule[],
): readonly Manifest[] => [
  { apiVersion: `${RBAC}/v1`, kind: 'Role', metadata, rules } satisfies V1Role,
  {
    apiVersion: `${RBAC}/v1`,
    kind: 'RoleBinding',
    metadata,
    roleRef: { apiGroup: RBAC, kind: 'Role', name: metadata.name ?? '' },
    subjects: [{ kind: 'ServiceAccount', name: WORKLOADS.operator, namespace }],
  } satisfies V1RoleBinding,
];
