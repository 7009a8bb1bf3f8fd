import { join } from 'node:path';
import { backupMode } from '../../../common/config/sections/backup.ts';
import { Archive } from '../../../data/backup/binlogs/archive.ts';
import { builtInPaths } from '../../../data/backup/built-in.ts';
import {
  expiryWarning,
  requestRetention,
} from '../../../data/backup/repository/retention-change.ts';
import type { LocalConfig } from '../stack/config.ts';
import { pathsIn } from '../stack/layout.ts';

/** Says what the retention of these settings will delete, before the backup process has them. */
export function retentionNotes(dataDir: string, { settings }: LocalConfig): readonly string[] {
  const mode = backupMode(settings);
  if (mode === 'off') return [];
  const { backup } = pathsIn(dataDir);
  const directory = mode === 'built-in' ? builtInPaths(backup).directory : backup;
  const wanted = { days: settings.backup.retentionDays, weeks: settings.backup.retentionWeeks };
  try {
    const catalog = Archive.read(join(directory, 'archive'));
    const retention = requestRetention(catalog, wanted, Date.now());
    const warning = expiryWarning({ ...catalog, retention });
    return warning === undefined ? [] : [...warning.cause.split(/(?<=\.) /), warning.remedy];
  } catch {
    // There is no catalog yet, or the backup process reports what is wrong with it.
    return [];
  }
}
