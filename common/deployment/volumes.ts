import { podNames, WORKLOADS } from './kubernetes.ts';

/** Stores `storage.growTo` on a StatefulSet, whose volume claim template is immutable. */
export const GROW_TO_ANNOTATION = 'holdfast/grow-volumes-to';

/** The PersistentVolumeClaims that the operator expands, by their StatefulSet. */
export const EXPANDABLE_CLAIMS: Readonly<Record<'mysql' | 'backup', readonly string[]>> = {
  mysql: podNames('mysql').map((pod) => `data-${pod}`),
  backup: [`archive-${WORKLOADS.backup}-0`],
};
