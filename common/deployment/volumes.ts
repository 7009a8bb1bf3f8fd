import { podNames, WORKLOADS } from './kubernetes.ts';

/**
 * The StatefulSet annotation with the desired volume size (`storage.growTo`). The size cannot go in
 * the volume claim template, which is immutable.
 */
export const GROW_TO_ANNOTATION = 'holdfast/grow-volumes-to';

/** The PersistentVolumeClaims that the operator expands, by their StatefulSet. */
export const EXPANDABLE_CLAIMS: Readonly<Record<'mysql' | 'backup', readonly string[]>> = {
  mysql: podNames('mysql').map((pod) => `data-${pod}`),
  backup: [`archive-${WORKLOADS.backup}-0`],
};
