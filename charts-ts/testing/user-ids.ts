import type { TestContext } from 'node:test';
import { kubectl, until } from './namespace.ts';

/**
 * A UID from a range that OpenShift might assign to a namespace. No image has a passwd entry for
 * it.
 */
export const ASSIGNED_ID = 1_000_680_000;

/** The settings for a user who administers only one OpenShift project. */
export const ONE_PROJECT = [
  'cluster.assignsUserIds=true',
  'create.namespace=false',
  'create.priorityClasses=false',
];

const GROUP = 'admissionregistration.k8s.io';

/** Why {@link assignUserIds} cannot work on this cluster; undefined when it can. */
export const whyNoAssignedIds = (): string | undefined =>
  kubectl(['get', '--raw', `/apis/${GROUP}/v1`]).out.includes('mutatingadmissionpolicies')
    ? undefined
    : 'needs MutatingAdmissionPolicy (Kubernetes 1.36)';

/**
 * Sets the user and group IDs of a pod that specifies none, as OpenShift's `restricted-v2` does.
 */
const ASSIGN = `Object{spec: Object.spec{securityContext: Object.spec.securityContext{
  runAsUser: ${ASSIGNED_ID}, runAsGroup: 0, fsGroup: ${ASSIGNED_ID}}}}`;
const NAMES_NONE = ['runAsUser', 'runAsGroup', 'fsGroup']
  .map((field) => `!has(object.spec.securityContext.${field})`)
  .join(' && ');

/**
 * Creates a namespace in which the API server gives pods an arbitrary user ID, the group 0 and an
 * fsGroup. The namespace is deleted after the test.
 */
export async function assignUserIds(t: TestContext, namespace: string): Promise<void> {
  const header = { apiVersion: `${GROUP}/v1`, metadata: { name: `${namespace}-user-ids` } };
  const objects = [
    {
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name: namespace, labels: { 'pod-security.kubernetes.io/enforce': 'restricted' } },
    },
    {
      ...header,
      kind: 'MutatingAdmissionPolicy',
      spec: {
        matchConstraints: {
          namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
          resourceRules: [
            { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
          ],
        },
        matchConditions: [{ name: 'names-none', expression: NAMES_NONE }],
        reinvocationPolicy: 'Never',
        mutations: [
          { patchType: 'ApplyConfiguration', applyConfiguration: { expression: ASSIGN } },
        ],
      },
    },
    {
      ...header,
      kind: 'MutatingAdmissionPolicyBinding',
      spec: { policyName: header.metadata.name },
    },
  ];
  kubectl(['apply', '-f', '-'], objects);
  t.after(() => kubectl(['delete', '--ignore-not-found', '--wait=false', '-f', '-'], objects));
  const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  const trial = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'trial', namespace },
    spec: {
      securityContext: { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } },
      containers: [{ name: 'trial', image: 'trial', securityContext }],
    },
  };
  await until('the admission policy to apply', () =>
    kubectl(['create', '--dry-run=server', '-o', 'json', '-f', '-'], [trial]).out.includes(
      String(ASSIGNED_ID),
    ),
  );
}
