import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { defaultOf, fieldAt } from '../../../common/config/fields.ts';
import { writeJson } from '../../../common/system/write-json.ts';
import type { Changed } from '../../../data/backup/repository/catalog.ts';
import { comparable } from '../../../data/backup/restore/installation-settings.ts';
import type { LocalConfig } from '../stack/config.ts';
import { pathsIn } from '../stack/layout.ts';
import { recordUse } from './last-repository.ts';

/** The settings that are neither secret nor at their defaults. */
export const changedSettings = ({ effective }: LocalConfig): Changed =>
  comparable(
    Object.fromEntries(
      [...effective].flatMap(([path, { value }]) => {
        const field = fieldAt(path);
        const isDefault =
          field === undefined || isDeepStrictEqual(value, defaultOf(field, 'local'));
        return isDefault || field.node.secret === true ? [] : [[path, value]];
      }),
    ),
  );

/** A file rather than a variable, so that a changed setting does not restart a full backup. */
export const settingsFileIn = (dataDir: string): string =>
  join(pathsIn(dataDir).backup, 'settings.json');

/** Gives the backup process the settings to store with the backups, and records their repository. */
export function recordSettings(dataDir: string, config: LocalConfig): void {
  if (!config.settings.backup.enabled || config.shard !== undefined) return;
  try {
    mkdirSync(pathsIn(dataDir).backup, { recursive: true, mode: 0o700 });
    writeJson(settingsFileIn(dataDir), changedSettings(config));
    recordUse(dataDir, config);
  } catch {
    // A full backup volume must not keep the database from starting. The backup process reports it.
  }
}
