import { error, orOk, type Finding } from '../../doctor/finding.ts';
import { nameOf, workloadsIn, type KubernetesObject } from './objects.ts';

/**
 * A Kubernetes object that must already exist, because the manifests depend on it but do not create
 * it.
 */
export interface Prerequisite {
  readonly kind: keyof typeof REMEDIES;
  readonly name: string;
}

const REMEDIES = {
  Namespace: 'Create it, or set create.namespace=true.',
  PriorityClass: 'Create it, or correct scheduling.priorityClass.',
  ServiceAccount: 'Create it, or correct backup.serviceAccount or restore.serviceAccount.',
  CustomResourceDefinition:
    'Install the Prometheus Operator, or turn off monitoring.podMonitor and monitoring.prometheusRule.',
} as const;

const MONITORING_GROUP = 'monitoring.coreos.com';

export function prerequisitesOf(
  manifests: readonly KubernetesObject[],
  namespace: string,
): readonly Prerequisite[] {
  const pods = workloadsIn(manifests).map(({ spec }) => spec.template.spec);
  const definitions = manifests
    .filter(({ apiVersion = '' }) => apiVersion.startsWith(`${MONITORING_GROUP}/`))
    .map(({ kind = '' }) => `${kind.toLowerCase()}s.${MONITORING_GROUP}`);
  const missing = (kind: Prerequisite['kind'], names: readonly string[]): Prerequisite[] =>
    [...new Set(names)]
      .filter((name) => !manifests.some((one) => one.kind === kind && nameOf(one) === name))
      .map((name) => ({ kind, name }));
  const classes = pods.flatMap(({ priorityClassName }) => priorityClassName ?? []);
  const accounts = pods.flatMap(({ serviceAccountName }) => serviceAccountName ?? []);
  return [
    ...missing('Namespace', [namespace]),
    ...missing('PriorityClass', classes),
    ...missing('ServiceAccount', accounts),
    ...missing('CustomResourceDefinition', definitions),
  ];
}

/** @param absent the prerequisites that are missing from the cluster */
export const checkPrerequisites = (absent: readonly Prerequisite[]): readonly Finding[] =>
  orOk(
    absent.map(({ kind, name }) =>
      error('prerequisites', `The ${kind} ${name} does not exist.`, REMEDIES[kind]),
    ),
    'prerequisites',
    'The objects that the manifests refer to exist.',
  );
