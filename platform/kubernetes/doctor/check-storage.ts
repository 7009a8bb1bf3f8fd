import type { CoreV1Event, V1PersistentVolumeClaim, V1StorageClass } from '@kubernetes/client-node';
import { mebibytes } from '../../../common/config/quantity.ts';
import { LABELS } from '../../../common/deployment/kubernetes.ts';
import { EXPANDABLE_CLAIMS, GROW_TO_ANNOTATION } from '../../../common/deployment/volumes.ts';
import { error, ok, orOk, sentence, warning, type Finding } from '../../doctor/finding.ts';
import { lastEvent, listed, nameOf, type Workload } from './objects.ts';

type Claim = V1PersistentVolumeClaim;

const DEFAULT_CLASS = 'storageclass.kubernetes.io/is-default-class';
const GUIDE = '"Expand a volume" in docs/guides/kubernetes.md';

const requestOf = (claim: Claim | undefined): string =>
  claim?.spec?.resources?.requests?.['storage'] ?? '0';
const growToOf = (workload: Workload | undefined): string =>
  workload?.metadata?.annotations?.[GROW_TO_ANNOTATION] ?? '0';
const componentOf = ({ metadata }: Claim): string => metadata?.labels?.[LABELS.component] ?? '';

/** The default StorageClass. If several are marked as default, Kubernetes uses the newest. */
const defaultOf = (classes: readonly V1StorageClass[]): V1StorageClass | undefined =>
  classes
    .filter(({ metadata }) => metadata?.annotations?.[DEFAULT_CLASS] === 'true')
    .toSorted((a, b) =>
      String(a.metadata?.creationTimestamp).localeCompare(String(b.metadata?.creationTimestamp)),
    )
    .at(-1);

function missingClass(
  name: string,
  wanted: string | undefined,
  classes: readonly V1StorageClass[],
): Finding {
  const cause =
    wanted === undefined
      ? `The cluster has no default StorageClass, so the claims of ${name} stay Pending.`
      : `The StorageClass ${wanted} does not exist, so the claims of ${name} stay Pending.`;
  const remedy =
    classes.length === 0
      ? 'Install a storage driver and a StorageClass.'
      : `Set ${name}.storage.class to one of: ${listed(classes.map(nameOf))}. If the StatefulSet exists, first delete it and its Pending claims.`;
  return error('storage-class', cause, remedy);
}

function checkClass(
  workload: Workload,
  classes: readonly V1StorageClass[],
  claims: readonly Claim[],
): readonly Finding[] {
  const name = nameOf(workload);
  const template = workload.spec.volumeClaimTemplates?.[0];
  if (template === undefined) return [];
  // Prefers the StorageClass of an already bound claim, because the cluster's default may have
  // changed since.
  const bound = claims.find((one) => componentOf(one) === name && one.status?.phase === 'Bound');
  const wanted = (bound ?? template).spec?.storageClassName;
  const found =
    wanted === undefined ? defaultOf(classes) : classes.find((one) => nameOf(one) === wanted);
  if (found === undefined && bound === undefined) return [missingClass(name, wanted, classes)];
  if (found === undefined) {
    const cause = `The volumes of ${name} have no existing StorageClass, so a lost one is not replaced.`;
    return [
      warning(
        'storage-class',
        cause,
        `Create the StorageClass ${wanted ?? ''}, or provide volumes manually.`,
      ),
    ];
  }
  const uses = `${name} uses the StorageClass ${nameOf(found)}`;
  if (!Object.hasOwn(EXPANDABLE_CLAIMS, name)) return [ok('storage-class', `${uses}.`)];
  if (found.allowVolumeExpansion === true)
    return [ok('storage-class', `${uses}, which allows expansion.`)];
  const growTo = growToOf(workload);
  const isWanted = mebibytes(growTo) > mebibytes(requestOf(bound ?? template));
  const effect = isWanted
    ? `${name}.storage.growTo=${growTo} has no effect`
    : `its volumes stay at ${requestOf(bound ?? template)}`;
  return [
    (isWanted ? error : warning)(
      'storage-class',
      `${uses}, which does not allow expansion, so ${effect}.`,
      `If its driver can expand volumes, set allowVolumeExpansion: true in it. Otherwise choose a sufficient ${name}.storage.size, or see ${GUIDE}.`,
    ),
  ];
}

/**
 * Checks that each workload's StorageClass exists, and allows volume expansion where that matters.
 * @param claims the PersistentVolumeClaims that already exist
 */
export const checkStorageClasses = (
  workloads: readonly Workload[],
  classes: readonly V1StorageClass[],
  claims: readonly Claim[],
): readonly Finding[] => workloads.flatMap((workload) => checkClass(workload, classes, claims));

function checkExpansion(claim: Claim, growTo: string, event: string): readonly Finding[] {
  const name = nameOf(claim);
  const requested = requestOf(claim);
  const capacity = claim.status?.capacity?.['storage'] ?? '0';
  if (mebibytes(requested) < mebibytes(growTo)) {
    const cause = `${name} requests ${requested}, less than ${componentOf(claim)}.storage.growTo (${growTo}).`;
    const remedy =
      'The operator retries every 15 seconds. npx holdfast status shows a refusal among its events.';
    return [warning('claims', cause, remedy)];
  }
  if (mebibytes(capacity) >= mebibytes(requested)) return [];
  const cause = `${name} requests ${requested}, and its volume still has ${capacity}.${event}`;
  const remedy = claim.status?.conditions?.some(({ type }) => type === 'FileSystemResizePending')
    ? `The node has yet to expand the file system. If that lasts, the driver needs a restart of the pod ${name.replace(/^\w+-/, '')}: delete one pod at a time.`
    : "Wait for the storage driver. If this lasts, read the driver's log: it may be unable to expand volumes.";
  return [warning('claims', cause, remedy)];
}

export function checkClaims(
  claims: readonly Claim[],
  workloads: readonly Workload[],
  events: readonly CoreV1Event[],
): readonly Finding[] {
  const problems = claims.flatMap((claim) => {
    const [name, phase = 'Pending'] = [nameOf(claim), claim.status?.phase];
    const message = lastEvent(events, claim)?.message;
    const event = message === undefined ? '' : ` Last event: ${sentence(message)}`;
    const workload = workloads.find((one) => nameOf(one) === componentOf(claim));
    // Ignores claims that are left over from a deleted StatefulSet.
    if (workload === undefined) return [];
    if (phase === 'Bound') return checkExpansion(claim, growToOf(workload), event);
    const remedy =
      phase === 'Lost'
        ? 'Its volume is gone. See "Replace a lost node" in docs/guides/kubernetes.md.'
        : 'Fix the findings about its StorageClass and its pod. If there are none, read the log of the storage driver.';
    return [error('claims', `${name} is ${phase}.${event}`, remedy)];
  });
  return orOk(problems, 'claims', `No claim is pending or expanding (${claims.length} checked).`);
}
