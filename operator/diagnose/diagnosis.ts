import type { Applying } from './applying.ts';
import type { Blocker } from './blockers.ts';

/** What is known of a member beyond what the control loop needs. */
export interface MemberDiagnosis {
  /** The age of the oldest transaction of the primary that it has not applied. */
  readonly lagSeconds: number;
  readonly applying: Applying | null;
  /** What blocks writes on the primary, or the applier on a replica, and for how long. */
  readonly blockers: readonly (Blocker & { readonly seconds: number })[];
}

/** By member name. */
export type Diagnosis = ReadonlyMap<string, MemberDiagnosis>;
