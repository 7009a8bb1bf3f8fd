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
 * - `copying`, `following`: applications use the source.
 * - `promoted`: they use the cluster, which the source follows if there is a way back.
 */
export type Phase = 'copying' | 'following' | 'promoted';

/**
 * A cutover in progress.
 * - `fencing`: not decided yet. An interrupted cutover is aborted.
 * - `opening`: decided, and the phase has changed. Both sides may still reject writes.
 * - `retiring`: the new side accepts writes, and the old side does not follow it yet.
 */
export type Cutover =
  | {
      readonly stage: 'fencing';
      /** The databases that were writable before the fence. An abort unfences only these. */
      readonly writable: readonly string[];
    }
  | {
      readonly stage: 'opening' | 'retiring';
      /** The new side's binary log position at which both sides had the same data. */
      readonly equalAt: MigrationPosition;
    };

/**
 * The state of a migration, stored on the cluster. Committing a new phase is the decision point of
 * a cutover.
 */
export interface Migration extends Selection {
  readonly id: string;
  /** The source's address, as `HOST:PORT`. */
  readonly source: string;
  readonly phase: Phase;
  /** Why the follower has stopped. */
  readonly broken?: string | undefined;
  readonly cutover?: Cutover | undefined;
  readonly wasPromoted?: boolean;
  /** Whether to drop or keep the cluster's databases. Set once `cancel` or `finish` has begun. */
  readonly ending?: 'drop' | 'keep';
  /** Whether this row was restored from a backup, and may therefore be stale. */
  readonly isRestored?: boolean;
}

/** The side that applications use, and the side that follows it. */
export const rolesIn = (phase: Phase): Record<'origin' | 'destination', Server['kind']> =>
  phase === 'promoted'
    ? { origin: 'cluster', destination: 'source' }
    : { origin: 'source', destination: 'cluster' };

export const RESTORED =
  'The migration is paused, because it was restored from a backup. End it with npx holdfast ' +
  'migrate cancel, or with finish after a cutover. Neither drops data or changes the source.';

export const MIGRATION = new StoredRow<Migration>('migration');

/**
 * The migration and source login for the follower, stored as a secret. The follower runs while an
 * assignment exists.
 */
export interface Assignment {
  /** The ID of the {@link Migration}. */
  readonly id: string;
  readonly shard: number;
  readonly login: SourceLogin;
}

/**
 * The last cutover attempt toward the cluster. It has enough state to abort while the cluster is
 * down.
 */
export interface Attempt {
  readonly id: string;
  readonly writable: readonly string[];
  /** `fencing` becomes either `deciding` or `reopening`, by compare-and-set. */
  readonly stage: 'fencing' | 'deciding' | 'reopening' | 'reopened';
}

/** The value of the platform's secret store. */
export interface Logins {
  readonly assignment?: Assignment;
  readonly attempt?: Attempt;
  /**
   * A login from a CLI command that is not validated yet. It is stored separately, so that a wrong
   * login cannot disrupt a running migration.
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
}
