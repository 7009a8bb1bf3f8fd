import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import type { Selection } from '../state.ts';
import type { Finding } from './finding.ts';

export type Variables = Readonly<Partial<Record<string, string>>>;

/** What is checked. */
export interface Subject extends Selection {
  readonly source: MigrationSession;
  readonly cluster: MigrationSession;
  readonly otherShards: readonly Server[];
  /** The source's, such as 80033. */
  readonly version: number;
  /** The global variables of the source and of the cluster. */
  readonly there: Variables;
  readonly here: Variables;
  readonly missingGrants: readonly string[];
  readonly signal: AbortSignal;
}

/** Enough for the inspections that a verification repeats. */
export type Schema = Pick<Subject, 'source' | 'databases'>;

export type Inspection = (subject: Subject) => readonly Finding[] | Promise<readonly Finding[]>;
