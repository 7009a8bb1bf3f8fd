import { stringify } from 'yaml';
import { recordedSettings, type RecordedSettings } from '../../charts-ts/recorded-settings.ts';
import { bufferPoolFor } from '../../common/config/memory.ts';
import type { Settings } from '../../common/config/settings.ts';
import { setAt, type Tree } from '../../common/config/tree.ts';

/** The Helm values with which the controller generates the same manifests as `settings` do. */
export function valuesOf(settings: Settings): Tree {
  const { databaseOnly, images, mysql } = settings;
  const recorded = recordedSettings(settings)['data'] as RecordedSettings;
  const isDerived = mysql.bufferPoolMiB === bufferPoolFor(mysql.resources.memory);
  const byPath = {
    // These are stated even if they are the defaults, which the chart's need not be.
    databaseOnly,
    'images.holdfast': images.holdfast,
    'images.mysql': images.mysql,
    ...(JSON.parse(recorded.settings) as Tree),
    // If it were stated, a derived size would no longer follow the memory.
    'mysql.bufferPoolMiB': isDerived ? undefined : mysql.bufferPoolMiB,
    namespace: undefined,
  };
  const values: Tree = {};
  for (const [path, value] of Object.entries(byPath))
    if (value !== undefined) setAt(values, path, value);
  return values;
}

/** Formats values for Helm, whose YAML 1.1 would change unquoted strings such as ON, 010 and 1e3. */
export const valuesFile = (values: Tree): string =>
  stringify(values, {
    compat: 'yaml-1.1',
    defaultStringType: 'QUOTE_DOUBLE',
    defaultKeyType: 'PLAIN',
    doubleQuotedAsJSON: true,
    lineWidth: 0,
  });
