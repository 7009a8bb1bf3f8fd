import type { KeylessTable } from './inspection.ts';
import type { MemberObservation } from './observation.ts';
import { lastPrimary } from './roles.ts';

/** The large tables without a usable key, as of the last inspection of the primary. */
export const keylessTablesOf = (members: readonly MemberObservation[]): readonly KeylessTable[] =>
  lastPrimary(members)?.inspection?.keylessTables ?? [];
