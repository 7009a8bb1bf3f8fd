import type { VolumeReport } from '../volumes/report.ts';
import type { Warmth } from '../warmth/monitor.ts';
import type { Applying } from './applying.ts';
import type { Blocker } from './blockers.ts';
import type { RelayLogSync } from './relay-log-sync.ts';

/** Details about a member for the status and metrics. The control loop does not use them. */
export interface MemberDiagnosis extends Partial<Warmth> {
  /**
   * Replication lag: the age of the primary's oldest transaction that the member has not applied.
   */
  readonly lagSeconds: number;
  readonly applying: Applying | null;
  /** The conditions that block the primary's writes or a replica's applier, with their duration. */
  readonly blockers: readonly (Blocker & { readonly seconds: number })[];
  readonly relayLogSync: RelayLogSync | null;
  /** Null until the member's volume has been measured. */
  readonly volume?: VolumeReport | null;
}

/** The diagnosis of each member, keyed by member name. */
export type Diagnosis = ReadonlyMap<string, MemberDiagnosis>;
