import {
  type Config,
  integer,
  type Parse,
  port,
  readConfig,
  MYSQL_CA_SETTING,
  passwordSetting,
  secretSetting,
  textSetting,
} from '../../common/config/environment.ts';
import { DEFAULT_RETENTION } from '../../common/config/retention.ts';
import { BUILT_IN_VARIABLE } from '../../common/deployment/kubernetes.ts';
import { MEMBERS_SETTING } from '../../common/mysql/members.ts';
import { type DailyTime, parseDailyTime } from '../../common/values/daily-time.ts';
import { builtInPassword, builtInPaths } from './built-in.ts';

const SETTINGS = {
  host: textSetting('HOST', 'listen address of the status and metrics endpoints', '127.0.0.1'),
  port: {
    variable: 'BACKUP_PORT',
    parse: port,
    meaning: 'port of the status and metrics endpoints',
  },
  members: MEMBERS_SETTING,
  servicePassword: passwordSetting('service'),
  replicationPassword: passwordSetting('replication'),
  ca: MYSQL_CA_SETTING,
  builtInMiB: {
    variable: BUILT_IN_VARIABLE,
    parse: integer({ min: 0, max: Number.MAX_SAFE_INTEGER }) as Parse<number | undefined>,
    fallback: undefined,
    meaning: 'selects the built-in repository, with this size limit; 0 for a tenth of the disk',
  },
  scratch: textSetting(
    'BACKUP_FOLDER',
    'working directory for archived binary logs and for full backups in progress',
  ),
  uploadSeconds: {
    variable: 'BACKUP_UPLOAD_SECONDS',
    parse: integer({ min: 1, max: 3600 }),
    meaning: 'interval between binary log uploads, in seconds',
  },
  cloneMiBPerSecond: {
    variable: 'BACKUP_CLONE_MIB_PER_SECOND',
    parse: integer({ min: 0, max: 1_048_576 }),
    fallback: 100,
    meaning: 'rate at which a full backup copies a replica; 0 for no limit',
  },
  schedule: {
    variable: 'BACKUP_SCHEDULE',
    parse: parseDailyTime as Parse<DailyTime | undefined>,
    fallback: undefined,
    meaning: 'time of the daily full backup, such as 02:30 Europe/Berlin',
  },
  retentionDays: {
    variable: 'BACKUP_RETENTION_DAYS',
    parse: integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
    fallback: DEFAULT_RETENTION.days as number,
    meaning: 'days of point-in-time recovery to keep',
  },
  retentionWeeks: {
    variable: 'BACKUP_RETENTION_WEEKS',
    parse: integer({ min: 0, max: Number.MAX_SAFE_INTEGER }),
    fallback: DEFAULT_RETENTION.weeks as number,
    meaning: 'number of weekly full backups to keep',
  },
  settingsFile: textSetting(
    'BACKUP_SETTINGS_FILE',
    "JSON file with the installation's settings, to store with the backups",
    '',
  ),
} as const;

const CONFIGURED = {
  repository: textSetting(
    'BACKUP_REPOSITORY',
    'location of the backup repository: a directory, s3:… or sftp:…',
  ),
  password: secretSetting('BACKUP_PASSWORD', 'password of the backup repository'),
} as const;

/** Settings of the backup process. */
export type BackupConfig = Config<typeof SETTINGS & typeof CONFIGURED> & {
  /** The directory with the binlog archive and the state. It is `scratch`, or inside it. */
  readonly directory: string;
};

/**
 * Reads all settings, and the password of the built-in repository if that is selected.
 * @throws ConfigError that lists every invalid setting
 */
export function backupConfig(env: Readonly<Record<string, string | undefined>>): BackupConfig {
  const config = readConfig(SETTINGS, env);
  const { scratch, builtInMiB } = config;
  if (builtInMiB === undefined)
    return { ...config, ...readConfig(CONFIGURED, env), directory: scratch };
  const { directory, location } = builtInPaths(scratch);
  return { ...config, directory, repository: location, password: builtInPassword(scratch) };
}
