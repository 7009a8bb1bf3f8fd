import { mebibytes } from '../quantity.ts';
import type { Settings } from '../schema.ts';

/** The retention unless the settings choose another, and that of a catalog that records none. */
export const DEFAULT_RETENTION = { days: 7, weeks: 4 } as const;

/** The variables that tell the backup process when to take full backups, and how long to keep them. */
export const policyVariables = ({ backup }: Settings): Readonly<Record<string, string>> => ({
  BACKUP_SCHEDULE: backup.schedule,
  BACKUP_RETENTION_DAYS: String(backup.retentionDays),
  BACKUP_RETENTION_WEEKS: String(backup.retentionWeeks),
});

/** Where an installation's backups go: nowhere, beside the database, or to `backup.repository`. */
export function backupMode({
  backup,
}: Pick<Settings, 'backup'>): 'off' | 'built-in' | 'configured' {
  if (!backup.enabled) return 'off';
  return backup.repository === '' ? 'built-in' : 'configured';
}

/**
 * The size limit of the built-in repository in a pod, MiB. The other half of the volume is for full
 * backups and restores in progress. The pod cannot measure this itself, because a volume may be a
 * directory on its node's disk.
 */
export const builtInMiBInPod = ({ backup: { builtInMiB, storage } }: Settings): number =>
  builtInMiB || Math.floor(mebibytes(storage.growTo || storage.size) / 2);
