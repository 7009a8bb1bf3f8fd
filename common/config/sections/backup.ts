import { mebibytes } from '../quantity.ts';
import type { Settings } from '../schema.ts';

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
