import type { MemberAddress } from '../../common/mysql/members.ts';
import type { Program } from '../../common/system/run.ts';
import type { DailyTime } from '../../common/values/daily-time.ts';
import type { BackupEventCode } from './events.ts';
import type { CopyOptions } from './full/copy.ts';
import type { Access } from './members/members.ts';
import type { Retention } from './repository/catalog.ts';
import type { Repository } from './repository/repository.ts';
import type { UploaderOptions } from './repository/uploader.ts';

export interface ArchiverOptions
  extends Pick<CopyOptions, 'cloneMiBPerSecond'>, Pick<UploaderOptions, 'settingsFile'> {
  readonly members: readonly MemberAddress[];
  readonly access: Access;
  readonly programs: { readonly mysqld: Program; readonly mysqlbinlog: Program | undefined };
  readonly repository: Repository;
  /** Absolute path of the working directory, which has the archive. */
  readonly directory: string;
  /** The directory for full backups in progress, on the same volume. Default: `directory`. */
  readonly scratch?: string;
  /** Set for the built-in repository: its size limit, or 0 for a tenth of the disk. */
  readonly builtInMiB?: number | undefined;
  /** The time of the daily full backup; undefined for 24 hours after the last one. */
  readonly schedule: DailyTime | undefined;
  readonly retention: Retention;
  /** The delay between the end of one upload and the start of the next. */
  readonly uploadMs: number;
  /** Called to log each event. */
  readonly log: (code: BackupEventCode, text: string) => void;
}
