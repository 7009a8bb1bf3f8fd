import type { Static } from '@sinclair/typebox';
import { parseDailyTime } from '../../values/daily-time.ts';
import { flag, integer, objectName, resources, section, text } from '../kinds.ts';
import { mebibytes } from '../quantity.ts';
import { DEFAULT_RETENTION } from '../retention.ts';
import { expandableStorage } from './storage.ts';

const MAX_MIB = 1_048_576;

function dailyTime(value: unknown): unknown {
  const given = String(value).trim();
  if (given !== '') parseDailyTime(given);
  return given;
}

/** `backup`: where backups go, when they are taken, and how long they are kept. */
export const backupSection = section({
  enabled: flag(true, { description: 'Takes full backups, and archives the binary log.' }),
  repository: text('', {
    description:
      'The restic repository, such as `s3:https://SERVER/BUCKET`; locally also a directory or `sftp:…`. Empty: the built-in repository, on the same site as the database.',
    variable: 'BACKUP_REPOSITORY',
  }),
  builtInMiB: integer(0, [0, 1024 * MAX_MIB], {
    description:
      'Size limit of the built-in repository of each shard, MiB. 0: a tenth of the disk locally, and half of `backup.storage` on Kubernetes.',
  }),
  password: text('', {
    description:
      "Password of an existing repository. Empty: the one in the data directory's `secrets.json`.",
    variable: 'BACKUP_PASSWORD',
    platform: 'local',
    secret: true,
  }),
  schedule: text('', {
    description:
      'Time of the daily full backup, such as `"02:30"` in UTC, or `"02:30 Europe/Berlin"`. Empty: 24 hours after the last one.',
    normalize: dailyTime,
  }),
  retentionDays: integer(DEFAULT_RETENTION.days, [1, 366], {
    description:
      'Days of point-in-time recovery to keep. A lower value is announced for 24 hours before it deletes backups.',
  }),
  retentionWeeks: integer(DEFAULT_RETENTION.weeks, [0, 520], {
    description: 'Number of weeks, including the present one, whose last full backup is kept.',
  }),
  uploadSeconds: integer(30, [1, 3600], {
    description:
      'Interval between uploads of the binary log, seconds. For a directory, the default is 5.',
    variable: 'BACKUP_UPLOAD_SECONDS',
  }),
  cloneMiBPerSecond: integer(100, [0, MAX_MIB], {
    description: 'Rate at which a full backup copies a replica, MiB/s; 0 for no limit.',
  }),
  storage: expandableStorage(
    '8Gi',
    'the built-in repository, binary logs until they are uploaded, and one copy of the data during a full backup',
  ),
  serviceAccount: objectName(
    'ServiceAccount',
    'An existing ServiceAccount for the backup pod, whose cloud identity may use the repository.',
    'kubernetes',
  ),
  resources: resources('the backup container', '50m', '1280Mi'),
});

/** The settings that this section's functions read. */
interface Settings {
  readonly backup: Static<typeof backupSection>;
}

/** The variables that tell the backup process when to take full backups, and how long to keep them. */
export const policyVariables = ({ backup }: Settings): Readonly<Record<string, string>> => ({
  BACKUP_SCHEDULE: backup.schedule,
  BACKUP_RETENTION_DAYS: String(backup.retentionDays),
  BACKUP_RETENTION_WEEKS: String(backup.retentionWeeks),
});

/** Where an installation's backups go: nowhere, beside the database, or to `backup.repository`. */
export function backupMode({ backup }: Settings): 'off' | 'built-in' | 'configured' {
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
