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
  /** What is done for a full copy now. */
  readonly work: string | null;
  /** What fails, and what to do. */
  readonly problem: string | null;
  readonly events: readonly {
    readonly at: string;
    readonly code: BackupEventCode;
    readonly text: string;
  }[];
}
