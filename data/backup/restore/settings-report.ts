import { isDeepStrictEqual } from 'node:util';
import { stringify } from 'yaml';
import { appliesTo, fieldAt, MYSQL_CONFIG } from '../../../common/config/fields.ts';
import type { Platform } from '../../../common/config/kinds.ts';
import { setAt, type Tree } from '../../../common/config/tree.ts';
import { printable } from '../../../common/terminal/printable.ts';
import type { Changed } from '../repository/catalog.ts';
import { optionOf } from './installation-settings.ts';
import type { Restored } from './restore.ts';
import { notOverridden } from './restored-options.ts';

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

/** Describes which settings of the recovery point apply, and how the others differ from the present ones. */
export function settingsReport(
  { settings: values, options }: Pick<Restored, 'settings' | 'options'>,
  present: Changed,
  platform: Platform,
): readonly string[] {
  const applies = (path: string): boolean => {
    const field = fieldAt(path);
    return field !== undefined && appliesTo(field, platform);
  };
  if (values === undefined)
    return ['This backup has no record of its settings. Compare mysql.config with your own copy.'];
  const kept = new Map(notOverridden(options, Object.keys(present).map(optionOf)));
  const isSame = (path: string): boolean =>
    kept.has(optionOf(path)) || isDeepStrictEqual(values[path], present[path]);
  const missing = Object.entries(values).filter(([path]) => applies(path) && !isSame(path));
  const added = Object.keys(present).filter((path) => applies(path) && !(path in values));
  const intro =
    'The backup had other settings. To use them, merge this into holdfast.yaml or the Helm values:';
  const lines = [
    ...(kept.size === 0
      ? []
      : ["The backup's MySQL options apply, until mysql.config sets others:"]),
    ...[...kept].map(([name, value]) => `  ${name} = "${value}"`),
    ...(missing.length === 0 ? [] : [intro, '', ...yamlOf(missing), '']),
    ...(added.length === 0 ? [] : [`Set here, but not in the backup: ${added.join(', ')}.`]),
  ];
  return lines.length === 0
    ? ["The settings are the same as the backup's."]
    : lines.map((line) => printable(line));
}
