import type { Skipped } from './cursor.ts';
import type { MigrationPosition } from './position.ts';
import type { Server, SourceLogin } from './server.ts';
import { StoredRow } from './stored-row.ts';

/** The databases and options that the administrator chose for a migration. */
export interface Selection {
  readonly databases: readonly string[];
  /** Whether the source is kept current after the cutover. */
  readonly wayBack: boolean;
}

/**
 * The phase of a migration.
 * - `copying`, `following`: applications use the source, while the cluster gets the initial copy
 * and then later changes.
 * - `promoted`: applications use the cluster. With `--way-back`, the cluster's changes are
 * replicated to the source.
 */
export type Phase = 'copying' | 'following' | 'promoted';

/**
 * The stage of a cutover in progress.
 * - `fencing`: the old server is being made read-only. An interruption aborts the cutover.
 * - `opening`: the cutover is committed and the migration's phase has changed, but both servers may
 * still reject writes.
 * - `retiring`: the new server accepts writes, but those writes are not yet replicated back to the
 * old server.
 */
export type Cutover =
  | {
      readonly stage: 'fencing';
      /**
       * The databases that were writable before the cutover set them READ ONLY. An abort makes only
       * these writable again.
       */
      readonly writable: readonly string[];
    }
  | {
      readonly stage: 'opening' | 'retiring';
      /**
       * The binary log position, on the server that takes over writes, at which both servers had
       * the same data.
       */
      readonly equalAt: MigrationPosition;
    };

/**
 * The state of a migration, stored on the cluster. A cutover takes effect when the new value of
 * `phase` is committed.
 */
export interface Migration extends Selection {
  readonly id: string;
  /** The source's address, as `HOST:PORT`. */
  readonly source: string;
  readonly phase: Phase;
  /** The permanent error that has stopped copying or replication. */
  readonly broken?: string | undefined;
  readonly cutover?: Cutover | undefined;
  readonly wasPromoted?: boolean;
  /** Whether to drop or keep the cluster's databases. Set once `cancel` or `finish` has begun. */
  readonly ending?: 'drop' | 'keep';
  /** Whether this row was restored from a backup, and may therefore be stale. */
  readonly isRestored?: boolean;
}

/**
 * Returns the roles of the two servers in a migration phase. Applications write to the origin, and
 * the origin's changes are replicated to the destination.
 */
export const rolesIn = (phase: Phase): Record<'origin' | 'destination', Server['kind']> =>
  phase === 'promoted'
    ? { origin: 'cluster', destination: 'source' }
    : { origin: 'source', destination: 'cluster' };

export const RESTORED =
  'The migration is paused, because it was restored from a backup. End it with npx holdfast ' +
  'migrate cancel, or with finish after a cutover. Neither drops data or changes the source.';

export const MIGRATION = new StoredRow<Migration>('migration');

/**
 * Identifies the running migration. The record includes the source's credentials, so it is stored
 * as a secret. The process that copies and replicates the data (the follower) runs as long as this
 * record exists.
 */
export interface Assignment {
  /** The ID of the {@link Migration}. */
  readonly id: string;
  readonly shard: number;
  readonly login: SourceLogin;
}

/**
 * The last attempt to cut over from the source to the cluster. It is stored outside MySQL, so that
 * the source can be made writable again while the cluster is down.
 */
export interface Attempt {
  readonly id: string;
  readonly writable: readonly string[];
  /**
   * `fencing` (making the source read-only) becomes either `deciding` (committing the cutover) or
   * `reopening` (aborting it). Compare-and-set ensures that only one of the two happens.
   */
  readonly stage: 'fencing' | 'deciding' | 'reopening' | 'reopened';
}

/** The part of a migration's state that is kept in the platform's secret store instead of MySQL. */
export interface Logins {
  readonly assignment?: Assignment;
  readonly attempt?: Attempt;
  /**
   * Source credentials that a CLI command has supplied, and that are not validated yet. They are
   * stored separately, so that wrong credentials cannot disrupt a running migration.
   */
  readonly offer?: { readonly id: string; readonly login: SourceLogin };
}

export interface CopyProgress {
  readonly table: string;
  readonly tablesDone: number;
  readonly tables: number;
  readonly rows: number;
  readonly bytes: number;
  readonly estimatedBytes: number;
}

/** The follower's report, shown as the `migration` field of the status. It contains no secrets. */
export interface MigrationStatus extends Selection {
  readonly id: string;
  readonly shard: number;
  readonly source: string;
  readonly phase: Phase;
  readonly broken: string | null;
  /** The last error, while the follower is retrying. */
  readonly waiting: string | null;
  readonly copy: CopyProgress | null;
  /** The age of the oldest change that is not applied; 0 if there is none, null if unknown. */
  readonly lagSeconds: number | null;
  /** Absent if nothing was skipped since the copy or the last cutover. */
  readonly skipped?: Skipped;
  /** The tables that are being copied again, as `DATABASE.TABLE`. */
  readonly recopying?: readonly string[];
  /** The IDs of the latest `migrate recopy` requests that are complete. */
  readonly recopied?: readonly string[];
}
