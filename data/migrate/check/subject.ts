import type { Platform } from '../../../common/config/kinds.ts';
import { Rejected } from '../errors.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import type { Selection } from '../state.ts';
import type { Finding } from './finding.ts';

export type Variables = Readonly<Partial<Record<string, string>>>;

/** The servers and databases that the inspections examine. */
export interface Subject extends Selection {
  readonly source: MigrationSession;
  readonly cluster: MigrationSession;
  readonly otherShards: readonly Server[];
  /** The source's MySQL version as a number, such as 80033. */
  readonly version: number;
  /** The global variables of the source (`there`) and of the cluster (`here`). */
  readonly there: Variables;
  readonly here: Variables;
  readonly isStarted: boolean;
  readonly missingGrants: readonly string[];
  readonly platform: Platform;
  /** Reports progress, which also restarts the check's timeout. Call it as often as you like. */
  readonly report: (text: string) => void;
  readonly signal: AbortSignal;
}

/** The subset of {@link Subject} needed by the inspections that also run during verification. */
export type Schema = Pick<Subject, 'source' | 'databases'>;

export type Inspection = (subject: Subject) => readonly Finding[] | Promise<readonly Finding[]>;

/**
 * MySQL errors for an unknown database, column, table or index. The check ignores these errors,
 * because the object may not be copied yet, or may just have been dropped.
 */
const MISSING = new Set([1049, 1054, 1146, 1191]);

export function ignoreMissing(error: unknown): undefined {
  if (!(error instanceof Rejected && MISSING.has(error.errno))) throw error;
}
