import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { isTree } from '../../../common/config/tree.ts';
import type { Catalog, Changed, SettingsRecord } from '../repository/catalog.ts';

/* Stores an installation's settings with its backups, so that a restore can apply or report them. */

const OPTIONS = 'mysql.config';
/** These say where an installation and its backups are, so a restored one is expected to differ. */
const LOCATION =
  /^(?:backup\.(?!retention|schedule)|restore\.|local\.linkPort$|namespace$|platforms$)/;

/** Prepares the settings that differ from the defaults for a comparison. */
export const comparable = (changed: Changed): Changed =>
  Object.fromEntries(
    Object.entries(changed).flatMap(([path, value]): (readonly [string, unknown])[] => {
      if (path === OPTIONS && isTree(value))
        return Object.entries(value).map(([name, one]) => [`${OPTIONS}.${name}`, one]);
      return LOCATION.test(path) ? [] : [[path, value]];
    }),
  );

/** Reads the JSON file that the platform maintains. @returns undefined if there is none */
export function readChanged(file: string | undefined): Changed | undefined {
  try {
    return comparable(JSON.parse(readFileSync(file ?? '', 'utf8')) as Changed);
  } catch {
    return undefined;
  }
}

/** Adds the current settings if they are new, and drops the records that no backup needs. */
export function withRecord(
  { installation, copies }: Catalog,
  values: Changed | undefined,
  at: number,
): readonly SettingsRecord[] {
  if (values === undefined || isDeepStrictEqual(values, installation.at(-1)?.values))
    return installation;
  const oldest = copies[0]?.takenAt ?? at;
  const first = installation.findLastIndex((record) => record.at <= oldest);
  return [...installation.slice(Math.max(first, 0)), { at, values }];
}

/** Returns the settings at a time (Unix ms), if any were recorded. */
export const settingsAt = ({ installation }: Catalog, at: number): Changed | undefined =>
  (installation.findLast((record) => record.at <= at) ?? installation[0])?.values;

/** Returns the MySQL option that a setting's path names, or '' if it names none. */
export const optionOf = (path: string): string =>
  path.startsWith(`${OPTIONS}.`) ? path.slice(OPTIONS.length + 1).replace(/^loose_/, '') : '';
