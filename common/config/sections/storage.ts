import type { TObject, TString } from '@sinclair/typebox';
import { objectName, quantity, section, text, type Violation } from '../kinds.ts';
import { mebibytes, QUANTITY } from '../quantity.ts';

type Fixed = Record<'size' | 'class', TString>;

const fixed = (size: string, content: string): Fixed => ({
  size: quantity(
    size,
    `Initial size of the volume for ${content}. Immutable after the first kubectl apply.`,
  ),
  class: objectName(
    'StorageClass',
    "Its StorageClass; empty for the cluster's default. Immutable after the first kubectl apply.",
  ),
});

/** The settings of a StatefulSet's claim template. */
export const storage = (size: string, content: string): TObject<Fixed> =>
  section(fixed(size, content), 'kubernetes');

/** Like {@link storage}, plus `growTo` for volumes that the operator can expand. */
export const expandableStorage = (
  size: string,
  content: string,
): TObject<Fixed & { growTo: TString }> =>
  section(
    {
      ...fixed(size, content),
      growTo: text('', {
        description:
          'The operator expands smaller volumes to this size, without a restart. Empty: they keep their size.',
        pattern: `^$|${QUANTITY}`,
        expected: 'a Kubernetes quantity such as 20Gi',
      }),
    },
    'kubernetes',
  );

export function* storageViolations(
  settings: Record<'mysql' | 'backup', { storage: { size: string; growTo: string } }>,
): Generator<Violation> {
  for (const name of ['mysql', 'backup'] as const) {
    const { size, growTo } = settings[name].storage;
    if (growTo !== '' && mebibytes(growTo) < mebibytes(size))
      yield [
        `${name}.storage.growTo`,
        `"${growTo}" is less than ${name}.storage.size (${size}), and volumes cannot shrink: choose a larger size, with the suffix Gi`,
      ];
  }
}
