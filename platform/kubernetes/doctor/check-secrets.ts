import type { V1PodSpec } from '@kubernetes/client-node';
import {
  WORKLOADS,
  BACKUP_SECRET,
  CERTIFICATE_SECRET,
  SECRET,
} from '../../../common/deployment/kubernetes.ts';
import { error, orOk, warning, type Finding } from '../../doctor/finding.ts';
import { listed, nameOf, type Workload } from './objects.ts';

const isOfOperator = (name: string): boolean =>
  name === SECRET.name || name === CERTIFICATE_SECRET.name || /^holdfast-shard-\d+$/.test(name);

/** The Secrets that a pod needs. */
function secretsOf({
  containers,
  initContainers = [],
  volumes = [],
  imagePullSecrets = [],
}: V1PodSpec): readonly string[] {
  const references: readonly (
    | { readonly name?: string | undefined; readonly optional?: boolean }
    | undefined
  )[] = [
    ...[...initContainers, ...containers].flatMap(({ env = [], envFrom = [] }) => [
      ...env.map(({ valueFrom }) => valueFrom?.secretKeyRef),
      ...envFrom.map(({ secretRef }) => secretRef),
    ]),
    ...volumes.flatMap(({ secret, projected }) => [
      { name: secret?.secretName, optional: secret?.optional ?? false },
      ...(projected?.sources ?? []).map((source) => source.secret),
    ]),
    ...imagePullSecrets,
  ];
  return [
    ...new Set(references.flatMap((one) => (one?.optional === true ? [] : (one?.name ?? [])))),
  ];
}

function remedyFor(name: string, namespace: string): string {
  const owner = name.includes('shard') ? WORKLOADS.maintenance : WORKLOADS.operator;
  if (isOfOperator(name))
    return `The ${owner} pod creates it, so fix the findings about that pod, or read kubectl -n ${namespace} logs deployment/${owner} -c ${owner}.`;
  const guide =
    name === BACKUP_SECRET
      ? ': see docs/guides/backup.md'
      : ', or correct the setting that names it';
  return `Create it in the namespace ${namespace}${guide}.`;
}

/**
 * Reports the Secrets that the workloads need but that do not exist. Before holdfast is installed,
 * the Secrets that the operator creates are skipped. The others are then only warnings, because
 * there may be no namespace to create them in yet.
 */
export function checkSecrets(
  workloads: readonly Workload[],
  existing: readonly string[],
  { namespace, isInstalled }: { readonly namespace: string; readonly isInstalled: boolean },
): readonly Finding[] {
  const missing = workloads
    .flatMap((workload) =>
      secretsOf(workload.spec.template.spec).map((name) => ({ name, user: nameOf(workload) })),
    )
    .filter(({ name }) => !existing.includes(name) && (isInstalled || !isOfOperator(name)));
  const problems = [...Map.groupBy(missing, ({ name }) => name)].map(([name, uses]) =>
    (isInstalled ? error : warning)(
      'secrets',
      `The Secret ${name} does not exist. It is needed by ${listed(uses.map(({ user }) => user))}.`,
      remedyFor(name, namespace),
    ),
  );
  return orOk(problems, 'secrets', 'No Secret that the pods need is missing.');
}
