import { dirname, join } from 'node:path';
import type { BackupWarning } from '../status.ts';
import type { Volume } from './limits.ts';
import { bytesIn, repositoryBytes } from './measure.ts';
import { RESERVE } from './reserve.ts';

export const mega = (bytes: number): string => `${Math.round(Math.max(0, bytes) / 1e6)} MB`;

function causeOf(what: string, volume: Volume, users: Readonly<Record<string, number>>): string {
  const { sizeBytes, freeBytes } = volume;
  const own = Object.values(users).reduce((sum, bytes) => sum + bytes, 0);
  const usage = Object.entries({ ...users, 'other files': sizeBytes - freeBytes - own })
    .map(([name, bytes]) => `${name} ${mega(bytes)}`)
    .join(', ');
  return `The volume of ${what} has ${mega(freeBytes)} of ${mega(sizeBytes)} free (${usage}).`;
}

/**
 * Describes a lack of space for the working directory.
 * @param uploadsFail whether binlogs accumulate because they cannot be uploaded
 */
export async function workWarning(
  { directory, location }: { readonly directory: string; readonly location: string },
  volume: Volume,
  uploadsFail: boolean,
): Promise<BackupWarning> {
  const isInside = dirname(location) === directory;
  const cause = causeOf(`the backup directory ${directory}`, volume, {
    'binary logs': await bytesIn(join(directory, 'archive')),
    "restic's cache": await bytesIn(join(directory, 'cache')),
    reserve: await bytesIn(join(directory, RESERVE)),
    ...(isInside && { backups: await repositoryBytes(location) }),
  });
  const enlarge = 'enlarge the volume (on Kubernetes, with backup.storage.growTo)';
  return uploadsFail
    ? {
        cause: `${cause} Binary logs accumulate there, because uploads fail.`,
        remedy: `Repair the backup repository, which frees this space, or ${enlarge}. Do not delete the binary logs.`,
      }
    : {
        cause: `${cause} A full backup needs room for the data and 1 GB more.`,
        remedy: `Delete other files, or ${enlarge}.`,
      };
}

/** Describes a lack of space for a local repository. */
export const repositoryWarning = async (
  location: string,
  volume: Volume,
): Promise<BackupWarning> => ({
  cause: causeOf(`the backup repository ${location}`, volume, {
    backups: await repositoryBytes(location),
    reserve: await bytesIn(join(location, RESERVE)),
  }),
  remedy:
    'Delete other files, enlarge the volume, or set BACKUP_REPOSITORY to a larger one. Otherwise ' +
    'older backups may be deleted early, and uploads may stop.',
});
