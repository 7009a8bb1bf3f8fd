import { podNames, WORKLOADS } from './kubernetes.ts';

/** On a StatefulSet: `storage.growTo`. Its claim template is immutable, but its metadata is not. */
export const GROW_TO_ANNOTATION = 'holdfast/grow-volumes-to';

/** The PersistentVolumeClaims that the operator expands, by their StatefulSet. */
export const EXPANDABLE_CLAIMS: Readonly<Record<'mysql' | 'backup', readonly string[]>> = {
  mysql: podNames('mysql').map((pod) => `data-${pod}`),
  backup: [`archive-${WORKLOADS.backup}-0`],
};
