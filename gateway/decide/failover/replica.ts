import { contains, type GtidSet } from '../../../common/gtid/set.ts';

/** A replica, as read after the gateway found a new primary. */
export interface ReplicaHistory {
  /** The source that its receiver is connected to. Undefined while it has none. */
  readonly sourceUuid: string | undefined;
  /** What it has applied or received. */
  readonly transactions: GtidSet;
}

/** The new primary, as read after the replica. */
export interface PrimaryHistory {
  readonly serverUuid: string;
  readonly executed: GtidSet;
}

/**
 * Whether no session on a replica can have seen, or can still see, a write that a change of the
 * primary has discarded. The replica must have nothing that the new primary lacks, and must receive
 * from no other source. A later reading can succeed where this one fails: the replica may not be
 * connected yet, and it receives each commit before the primary counts it as executed.
 */
export const continuesHistory = (replica: ReplicaHistory, primary: PrimaryHistory): boolean =>
  replica.sourceUuid === primary.serverUuid && contains(primary.executed, replica.transactions);
