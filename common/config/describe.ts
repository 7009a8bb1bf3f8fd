import { isDeepStrictEqual } from 'node:util';
import { fieldAt } from './fields.ts';
import type { Effective, Resolved } from './settings.ts';

const HIDDEN = '(hidden)';

/** Returns the effective settings with secrets redacted, including passwords in URLs. */
export const printable = ({
  effective,
}: Pick<Resolved, 'effective'>): ReadonlyMap<string, Effective> =>
  new Map(
    [...effective]
      .filter(([path]) => path !== 'platforms')
      .map(([path, { value, source }]) => {
        if (typeof value !== 'string' || value === '') return [path, { value, source }];
        const isSecret = fieldAt(path)?.node.secret === true;
        return [
          path,
          { value: isSecret ? HIDDEN : value.replace(/(\/\/[^/:@]*:).*@/, `$1${HIDDEN}@`), source },
        ];
      }),
  );

/** Returns the paths of the settings that differ between two configurations. */
export const changedPaths = (
  { effective: before }: Resolved,
  { effective: after }: Resolved,
): readonly string[] =>
  [...new Set([...before.keys(), ...after.keys()])].filter(
    (path) =>
      path !== 'platforms' && !isDeepStrictEqual(before.get(path)?.value, after.get(path)?.value),
  );
