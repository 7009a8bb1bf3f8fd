import type { V1PolicyRule } from '@kubernetes/client-node';
import { maintenanceRules } from '../../charts-ts/components/maintenance.ts';
import { OPERATOR_RULES } from '../../charts-ts/components/operator.ts';
import { CLIENT_LABEL } from '../../charts-ts/network.ts';
import type { Manifest } from '../../charts-ts/objects.ts';
import {
  containerBasics,
  podBasics,
  podVariable,
  SMALL_HEAP,
  variable,
} from '../../charts-ts/pods.ts';
import { boundRole, onSecrets, rule } from '../../charts-ts/rbac.ts';
import { DEFAULTS } from '../../common/config/settings.ts';
import {
  API_GROUP,
  CONTROLLER,
  CONTROLLER_IMAGE_VARIABLE,
  KINDS,
  RESOURCE_PLURAL,
} from '../../common/deployment/custom-resource.ts';
import { LABELS } from '../../common/deployment/kubernetes.ts';
import { commandOf } from '../../common/deployment/programs.ts';
import { computed, literal, value } from './template.ts';

/* The objects that run the controller, with placeholders for the chart's values. */

const USER = 1000;
const RESOURCES = { cpu: '20m', memory: '192Mi' };
/** Room for a larger heap, and for the CLI, which users run in this container. */
const BURST_MIB = 576;
/** The manifests and live objects of 32 shards nearly fill the heap of {@link SMALL_HEAP}. */
const HEAP = SMALL_HEAP.map((word) => word.replace(/(?<=^--max-old-space-size=).*/, '192'));

export const RELEASE_NAMESPACE = '{{ $.Release.Namespace }}';

/** Not holdfast's own label, so that commands and NetworkPolicies for its workloads skip these. */
const SELECTOR = { [LABELS.name]: CONTROLLER };

const metadataIn = (namespace: string): NonNullable<Manifest['metadata']> => ({
  name: CONTROLLER,
  namespace,
  labels: SELECTOR,
});

/** Merges rules into one for each resource, without names. */
function byResource(rules: readonly V1PolicyRule[]): V1PolicyRule[] {
  const groups = Map.groupBy(
    rules,
    ({ apiGroups, resources }) => `${apiGroups?.[0]} ${resources?.[0]}`,
  );
  return [...groups].map(([key, group]) => {
    const [apiGroup = '', resource = ''] = key.split(' ');
    return rule(apiGroup, resource, [...new Set(group.flatMap(({ verbs }) => verbs))]);
  });
}

/**
 * The controller's permissions in each shard's namespace. They include all that it grants, so it
 * needs neither `escalate` nor `bind`.
 */
export const CONTROLLER_RULES: V1PolicyRule[] = byResource([
  rule(API_GROUP, RESOURCE_PLURAL, ['get', 'watch']),
  rule(API_GROUP, `${RESOURCE_PLURAL}/status`, ['update']),
  ...Object.values(KINDS).map(([apiVersion, resource]) =>
    rule(apiVersion.replace(/\/?v1$/, ''), resource, [
      'list',
      'watch',
      'create',
      'patch',
      'delete',
    ]),
  ),
  rule('', 'persistentvolumeclaims', ['watch']),
  rule('', 'pods', ['get', 'create']),
  rule('', 'pods/log', ['get']),
  // For `restore table` in this pod. It reaches nothing that `pods/exec` does not.
  rule('', 'pods/portforward', ['get', 'create']),
  ...OPERATOR_RULES,
  ...maintenanceRules(DEFAULTS),
  ...onSecrets('write', ['any']),
]);

export const controllerAccess = (namespace: string): readonly Manifest[] =>
  boundRole(
    { name: CONTROLLER, namespace: RELEASE_NAMESPACE },
    metadataIn(namespace),
    CONTROLLER_RULES,
  );

const IMAGE = computed('include "holdfast.image" $ | quote');

const strings = (path: string): string => `(include "holdfast.strings" ${value(path)} | fromJson)`;

function podSpec(): object {
  const basicsWith = (assignsUserIds: boolean): ReturnType<typeof podBasics> =>
    podBasics(
      { ...DEFAULTS, cluster: { ...DEFAULTS.cluster, assignsUserIds } },
      'maintenance',
      USER,
    );
  const [assigned, fixed] = [basicsWith(true), basicsWith(false)];
  return {
    ...fixed,
    // The PriorityClass may not exist yet, and no failover waits for this pod.
    priorityClassName: undefined,
    serviceAccountName: CONTROLLER,
    automountServiceAccountToken: true,
    // Keeps Node from running as PID 1, where it would ignore SIGTERM during startup.
    shareProcessNamespace: true,
    terminationGracePeriodSeconds: 10,
    securityContext: computed(
      `ternary ${literal(assigned.securityContext)} ${literal(fixed.securityContext)} (eq (toString ${value('cluster.assignsUserIds')}) "true") | toJson`,
    ),
    imagePullSecrets: computed('include "holdfast.pullSecrets" $'),
    nodeSelector: computed(`${strings('scheduling.nodeSelector')} | toJson`),
    tolerations: computed(
      `concat ${literal({ own: fixed.tolerations })}.own (include "holdfast.tolerations" $ | fromJsonArray) | toJson`,
    ),
    containers: [
      {
        ...containerBasics(DEFAULTS, 'holdfast', RESOURCES, BURST_MIB),
        name: 'controller',
        image: IMAGE,
        imagePullPolicy: computed(
          `${value('imagePullPolicy')} | default "${DEFAULTS.imagePullPolicy}" | quote`,
        ),
        command: commandOf('controller', HEAP),
        env: [
          podVariable('POD_NAMESPACE', 'metadata.namespace'),
          variable(CONTROLLER_IMAGE_VARIABLE, IMAGE),
        ],
        volumeMounts: [{ name: 'tmp', mountPath: '/tmp' }],
      },
    ],
    // Holds the compressed dump of `restore table`. A size limit would evict the controller.
    volumes: [{ name: 'tmp', emptyDir: {} }],
  };
}

export const controllerObjects = (): readonly Manifest[] => [
  {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    metadata: metadataIn(RELEASE_NAMESPACE),
    automountServiceAccountToken: false,
  },
  ...controllerAccess(RELEASE_NAMESPACE),
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: metadataIn(RELEASE_NAMESPACE),
    spec: {
      replicas: 1,
      selector: { matchLabels: SELECTOR },
      template: {
        metadata: {
          // As a metrics client, the pod may read the status of the operator, backup and maintenance pods.
          labels: computed(
            `merge ${literal({ ...SELECTOR, [CLIENT_LABEL]: 'metrics' })} (dict "app.kubernetes.io/version" $.Chart.AppVersion) ${strings('pods.labels')} | toJson`,
          ),
          annotations: computed(`${strings('pods.annotations')} | toJson`),
        },
        spec: podSpec(),
      },
    },
  },
];

/**
 * Exempts the controller from the policy `nothing-else`, which it applies itself. The rule names no
 * ports, so that no setting can lock out the pod that would correct it.
 */
export const CONTROLLER_POLICY: Manifest = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: metadataIn(RELEASE_NAMESPACE),
  spec: {
    podSelector: { matchLabels: SELECTOR },
    policyTypes: ['Ingress', 'Egress'],
    egress: [{}],
  },
};
