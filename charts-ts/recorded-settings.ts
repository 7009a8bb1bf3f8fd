import { isDeepStrictEqual } from 'node:util';
import type { V1ConfigMap } from '@kubernetes/client-node';
import { FIELDS, appliesTo } from '../common/config/fields.ts';
import { DEFAULTS, type Settings } from '../common/config/settings.ts';
import { valueAt } from '../common/config/tree.ts';
import packageJson from '../package.json' with { type: 'json' };
import type { Manifest } from './objects.ts';

/** The ConfigMap from which `holdfast scale` generates the manifests of new shards. */
export const SETTINGS_CONFIG_MAP = 'holdfast-settings';

/** The data of the settings ConfigMap. */
export interface RecordedSettings {
  readonly version: string;
  /** The settings that differ from the defaults, as a JSON object keyed by path. */
  readonly settings: string;
}

export function recordedSettings(settings: Settings): Manifest {
  const changed = FIELDS.filter((one) => appliesTo(one, 'kubernetes') && one.node.secret !== true)
    .map(({ path }) => [path, valueAt(settings, path)] as const)
    .filter(
      ([path, value]) => path !== 'platforms' && !isDeepStrictEqual(value, valueAt(DEFAULTS, path)),
    );
  const data = {
    version: packageJson.version,
    settings: JSON.stringify(Object.fromEntries(changed)),
  } satisfies RecordedSettings;
  const metadata = { name: SETTINGS_CONFIG_MAP };
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata, data } satisfies V1ConfigMap;
}
