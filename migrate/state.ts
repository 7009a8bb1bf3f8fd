import type { SourceLogin } from './server.ts';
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

/** Stored on the cluster. A change of its phase is the decision point of a cutover. */
export interface Migration extends Selection {
  readonly id: string;
  /** `HOST:PORT`. */
  readonly source: string;
  readonly phase: Phase;
  /** Why the follower has stopped. */
  readonly broken?: string | undefined;
}

export const MIGRATION = new StoredRow<Migration>('migration');

/** What the platform stores as a secret. The follower runs while there is one. */
export interface Assignment {
  /** That of the {@link Migration}. */
  readonly id: string;
  readonly shard: number;
  readonly login: SourceLogin;
}

/** The value of the platform's secret store. */
export interface Logins {
  readonly assignment?: Assignment;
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
  readonly source: string;
  readonly phase: Phase;
  readonly broken: string | null;
  /** The error that the follower is retrying after. */
  readonly waiting: string | null;
  readonly copy: CopyProgress | null;
  /** The age of the oldest change that is not applied; 0 if there is none, null if unknown. */
  readonly lagSeconds: number | null;
}
