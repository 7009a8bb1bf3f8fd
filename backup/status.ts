import type { BackupEventCode } from './events.ts';

/** The status of the process that makes backups. Times are ISO 8601; null: there is none yet. */
export interface BackupView {
  readonly repository: string;
  /** The last full copy that was restored and found equal to the data: when it was made. */
  readonly copiedAt: string | null;
  /** When it was compared. */
  readonly provenAt: string | null;
  /** Every moment between these two can be restored. */
  readonly restorableFrom: string | null;
  readonly restorableUntil: string | null;
  /**
   * Periods that cannot be restored, oldest first. `to` is null until a new full backup is verified.
   * Absent in the status of releases up to 0.3.0.
   */
  readonly gaps?: readonly { readonly from: string; readonly to: string | null }[];
  /**
   * When an upload of binlogs last ended, or was last unnecessary because nothing was new. Before
   * the first one, when the process started. Absent in the status of releases before 0.3.
   */
  readonly uploadedAt?: string;
  /** The current step of a full backup, or of the prune and check that follow it. */
  readonly work: string | null;
  /** What fails, and what to do. */
  readonly problem: string | null;
  readonly events: readonly {
    readonly at: string;
    readonly code: BackupEventCode;
    readonly text: string;
  }[];
}
