import type { BackupEventCode } from './events.ts';

/** A threat to the backups, such as a volume that is nearly full, and what to do. */
export interface BackupWarning {
  readonly cause: string;
  readonly remedy: string;
}

/** A volume that backups use. */
export interface VolumeView {
  /** `work` has the working directory, and `repository` a repository that is a local directory. */
  readonly name: 'work' | 'repository';
  readonly path: string;
  readonly sizeBytes: number;
  readonly freeBytes: number;
  /** Null while enough space is free. */
  readonly warning: BackupWarning | null;
}

/** The status of the backup process. Times are in ISO 8601, or null if there is no backup yet. */
export interface BackupView {
  readonly repository: string;
  /** When the latest verified full backup was taken. */
  readonly copiedAt: string | null;
  /** When the latest full backup was verified. */
  readonly provenAt: string | null;
  /** The start of the latest period that is available for point-in-time recovery. */
  readonly restorableFrom: string | null;
  readonly restorableUntil: string | null;
  /** Periods that cannot be restored, oldest first. `to` is null until a new full backup is verified. */
  readonly gaps: readonly { readonly from: string; readonly to: string | null }[];
  /**
   * When binlogs were last uploaded, or an upload was skipped because nothing was new. Before the
   * first upload, this is the start time of the process.
   */
  readonly uploadedAt: string;
  /** The current step of a full backup, or of the prune and check that follow it. */
  readonly work: string | null;
  /** False while no MySQL member responds to the backup process. */
  readonly reachesMysql: boolean;
  readonly volumes: readonly VolumeView[];
  /** Says that the installation is a copy, and how to declare a move. The previous release omits it. */
  readonly origin?: string | null;
  /** What a shorter retention is about to delete. The previous release omits it. */
  readonly expiry?: BackupWarning | null;
  /** The current failures and their remedies, or null if backups are healthy. */
  readonly problem: string | null;
  readonly events: readonly {
    readonly at: string;
    readonly code: BackupEventCode;
    readonly text: string;
  }[];
}
