import type { MigrationPosition } from './position.ts';
import type { Server, SourceLogin } from './server.ts';
import { StoredRow } from './stored-row.ts';

/** What an administrator has asked to migrate. */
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
 * - `fencing`: not decided. If it is interrupted, it is aborted.
 * - `opening`: decided, and the phase is the new one. Neither side may accept writes yet.
 * - `retiring`: the new side is open, and the old one is yet to follow it.
 */
export type Cutover =
  | {
      readonly stage: 'fencing';
      /** What an abort reopens: the databases that were not read-only before. */
      readonly writable: readonly string[];
    }
  | {
      readonly stage: 'opening' | 'retiring';
      /** The position of the new side at which both were equal. */
      readonly equalAt: MigrationPosition;
    };

/** Stored on the cluster. A change of its phase is the decision point of a cutover. */
export interface Migration extends Selection {
  readonly id: string;
  /** `HOST:PORT`. */
  readonly source: string;
  readonly phase: Phase;
  /** Why the follower has stopped. */
  readonly broken?: string | undefined;
  readonly cutover?: Cutover | undefined;
  readonly wasPromoted?: boolean;
  /** Set when `cancel` or `finish` has begun: what becomes of the cluster's databases. */
  readonly ending?: 'drop' | 'keep';
  /** The row comes from a backup, so the migration may have gone on without it. */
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

/** What the platform stores as a secret. The follower runs while there is one. */
export interface Assignment {
  /** That of the {@link Migration}. */
  readonly id: string;
  readonly shard: number;
  readonly login: SourceLogin;
}

/** The last cutover to the cluster, as far as it must be known without the cluster. */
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
  /** From a command, and not checked yet. It is apart so that a wrong one disturbs no migration. */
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

/** The follower's report, which is the field `migration` of the status. It has no secret. */
export interface MigrationStatus extends Selection {
  readonly id: string;
  readonly shard: number;
  readonly source: string;
  readonly phase: Phase;
  readonly broken: string | null;
  /** The error that the follower is retrying after. */
  readonly waiting: string | null;
  readonly copy: CopyProgress | null;
  /** The age of the oldest change that is not applied; 0 if there is none, null if unknown. */
  readonly lagSeconds: number | null;
}
