import type { MemberObservation } from './observation.ts';
import { lastPrimary } from './roles.ts';

/** A large table that a replica must scan to apply an UPDATE or a DELETE. */
export interface KeylessTable {
  /** Qualified and quoted. */
  readonly table: string;
  /** InnoDB's estimate. */
  readonly rows: number;
  /** The SQL that adds a primary key with the same values on all members. */
  readonly statement: string;
}

/** Those that the last inspection of the primary found. */
export const keylessTablesOf = (members: readonly MemberObservation[]): readonly KeylessTable[] =>
  lastPrimary(members)?.inspection?.keylessTables ?? [];
