/** The named states of the cluster. `docs/internals/failover.md` has a table of them. */
export type Situation =
  | 'healthy'
  /** The primary works, but a member does not replicate from it correctly. */
  | 'degraded'
  /** All members respond and are empty, and the cluster has never had data. */
  | 'first-start'
  /** The members are empty, but the cluster has had data, so it is never bootstrapped again. */
  | 'emptied'
  /** The primary's process is gone. */
  | 'crashed'
  /** The primary reports that it is shutting down, or has disconnected its clients by itself. */
  | 'stopping'
  /** The primary responds to neither the operator nor its replicas. */
  | 'silent'
  /** The primary's commits hang: it is cut off from its replicas, or its disk hangs. */
  | 'stalled'
  /** The operator cannot reach the primary, but replicas can. */
  | 'unreachable-from-here'
  /** The primary is slow or has just stopped responding, but no timeout has expired yet. */
  | 'suspected'
  /**
   * Only the primary has data, so no write can be acknowledged until another member is re-seeded.
   */
  | 'last-copy'
  /**
   * There is no primary: all members were down, or the last primary has restarted and does not
   * accept clients.
   */
  | 'no-primary'
  /** An earlier failover was not finished. */
  | 'half-done'
  /** An administrator requested another primary. */
  | 'switchover'
  /** The primary cannot create files. It hands over, because the other members can. */
  | 'failing'
  /** The other site was promoted by force, so this one must stop accepting writes. */
  | 'deposed'
  /** This standby site has transactions that the writable site lacks. */
  | 'diverged'
  /** The primary is about to be stopped, or was deleted. Another member takes over first. */
  | 'leaving';

/** A corrective action on one member. */
export interface Repair {
  readonly member: string;
  /**
   * What to do with the member:
   * - `rejoin`: compare the member with the primary, then start replication or a re-seed.
   * - `detach`: close the member to clients and stop its receiver thread, since the member runs an
   * older MySQL than the primary.
   * - `reroute`: move the replica to its sync proxy, or to a direct connection.
   * - `purge relay log`: remove an applied relay log whose sync has failed.
   * - `fix settings`: restore the settings that acknowledgments rely on.
   * - `release commits`: commit a no-op, whose acknowledgment also covers all earlier commits.
   * - `stop writes`: make the only member with data read-only until another is re-seeded.
   * - `hold`, `release hold`: set or clear the mark for data that may be in no binary log.
   * - `give up`: record that the member's GTID set no longer describes its data.
   * - `declare GTIDs`: add the GTIDs that were added to the primary's `gtid_purged` manually.
   */
  readonly action:
    | 'rejoin'
    | 'detach'
    | 'reroute'
    | 'purge relay log'
    | 'fix settings'
    | 'release commits'
    | 'stop writes'
    | 'hold'
    | 'release hold'
    | 'give up'
    | 'declare GTIDs';
  readonly reason: string;
}

/**
 * An action on one member of a standby site:
 * - `apply`: apply the relay log that this site's last primary has sent.
 * - `point`: go offline, and name the other site as the source without connecting to it.
 * - `follow`: replicate from the other site, and serve reads. `receives` starts the receiver, and
 *   `counts` admits the member to the quorum.
 * - `close`: refuse clients and stop receiving, because the member has diverged.
 * - `give up`: mark the member for a re-seed.
 * - `seed`: clone `donor`, or else the other site.
 */
export type StandbyStep = Pick<Repair, 'member' | 'reason'> &
  (
    | { readonly action: 'apply' | 'point' | 'close' | 'give up' }
    | { readonly action: 'follow'; readonly receives: boolean; readonly counts: boolean }
    | { readonly action: 'seed'; readonly donor: string | undefined }
  );

interface Base {
  readonly situation: Situation;
  /** A human-readable explanation of the decision. */
  readonly reason: string;
}

/** Another member becomes the primary. `act/failover.ts` has the steps. */
export interface Failover extends Base {
  readonly kind: 'failover';
  /** Name of the old primary; undefined when it is unknown. */
  readonly from: string | undefined;
  /** The old primary still works, and must be closed gracefully first. */
  readonly drain: boolean;
  /**
   * The members to fence, all of which respond to the operator. If `drain` is set, `act/poll-quorum.ts`
   * adds the old primary to this list.
   */
  readonly fence: readonly string[];
  /** The member that wins the election in a tie. */
  readonly prefer: string | undefined;
  /**
   * The name of the last primary, if the election must wait for that member. This field is set, for
   * example, after all members restart during a MySQL upgrade. See `cold-start.ts`.
   */
  readonly awaited?: string;
  /** The member to promote after an administrator has accepted data loss. */
  readonly accept?: string;
  /**
   * True for the second of two consecutive failovers during a MySQL upgrade. The first failover
   * promoted a member of an unwanted release series (8.4 or 9.7), only so that the other members
   * could replicate that member's transactions. See `series.ts`.
   */
  readonly isRelayed?: boolean;
  /** A planned change proceeds even if the old primary has a long writer. */
  readonly mayInterrupt?: boolean;
  /**
   * The site that the new epoch row names, whichever the last one named. With the other site's ID,
   * the elected member only records the handover. With this site's, the site is promoted by force.
   */
  readonly site?: string | undefined;
}

/** The command with which an administrator forces a failover and accepts data loss. */
export const ACCEPT_LOSS =
  'npx holdfast failover --accept-loss (on Kubernetes with --target kubernetes)';

/** What the operator does next. */
export type Decision =
  | (Base & { readonly kind: 'nothing'; readonly remedy?: string })
  | (Base & { readonly kind: 'wait' })
  | (Base & { readonly kind: 'refuse'; readonly remedy: string })
  | (Base & { readonly kind: 'first-start'; readonly primary: string })
  | (Base & { readonly kind: 'repair'; readonly repairs: readonly Repair[] })
  | (Base & {
      readonly kind: 'standby';
      readonly steps: readonly StandbyStep[];
      readonly remedy?: string;
    })
  | Failover;

/** Whether the change is a switchover, so that the primary may still work. */
export const isPlanned = ({ situation }: Failover): boolean =>
  situation === 'switchover' || situation === 'leaving' || situation === 'failing';
