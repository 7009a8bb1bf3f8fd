import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import { printable } from '../../common/terminal/printable.ts';
import { appliesTo, fieldAt, MYSQL_CONFIG } from '../../config/fields.ts';
import type { Platform } from '../../config/kinds.ts';
import { setAt, type Tree } from '../../config/tree.ts';
import type { Catalog, Changed } from '../repository/catalog.ts';

function yamlOf(entries: readonly (readonly [string, unknown])[]): readonly string[] {
  const tree: Tree = {};
  const options: Tree = {};
  for (const [path, value] of entries) {
    // The name of a MySQL option can contain a dot.
    if (path.startsWith(`${MYSQL_CONFIG}.`)) options[path.slice(MYSQL_CONFIG.length + 1)] = value;
    else setAt(tree, path, value);
  }
  if (Object.keys(options).length > 0) setAt(tree, MYSQL_CONFIG, options);
  return stringify(tree, { lineWidth: 0 }).trimEnd().split('\n');
}

/**
 * Describes how the settings at the recovery point differ from the present ones.
 * @param at the recovery point (Unix ms)
 */
export function settingsReport(
  { installation }: Catalog,
  at: number,
  present: Changed,
  platform: Platform,
): readonly string[] {
  const applies = (path: string): boolean => {
    const field = fieldAt(path);
    return field !== undefined && appliesTo(field, platform);
  };
  const { values } = installation?.findLast((record) => record.at <= at) ?? installation?.[0] ?? {};
  if (values === undefined)
    return ['This backup has no record of its settings. Compare mysql.config with your own copy.'];
  const isSame = (path: string): boolean => isDeepStrictEqual(values[path], present[path]);
  const missing = Object.entries(values).filter(([path]) => applies(path) && !isSame(path));
  const added = Object.keys(present).filter((path) => applies(path) && !(path in values));
  const intro =
    'The backup had other settings. To use them, merge this into holdfast.yaml or the Helm values:';
  const lines = [
    ...(missing.length === 0 ? [] : [intro, '', ...yamlOf(missing), '']),
    ...(added.length === 0 ? [] : [`Set here, but not in the backup: ${added.join(', ')}.`]),
  ];
  return lines.length === 0
    ? ["The settings are the same as the backup's."]
    : lines.map((line) => printable(line));
}
