/** The named states of the cluster. `docs/internals/failover.md` has a table of them. */
export type Situation =
  | 'healthy'
  /** The primary works. Some member does not follow it as it should. */
  | 'degraded'
  /** All N members answer and are empty, and the cluster has never had data. */
  | 'first-start'
  /** Members are empty, though the cluster has had data. They never become a new cluster. */
  | 'emptied'
  /** The primary's process is gone. */
  | 'crashed'
  /** The primary says that it shuts down, or it has disconnected its clients by itself. */
  | 'stopping'
  /** The primary answers neither the operator nor its replicas. */
  | 'silent'
  /** The primary's commits hang: it is cut off from its replicas, or its disk hangs. */
  | 'stalled'
  /** The operator cannot reach the primary, but replicas can. */
  | 'unreachable-from-here'
  /** The primary has not answered for a moment. */
  | 'suspected'
  /**
   * Only the primary has data, so no replica can acknowledge a write. Another member gets a copy
   * first.
   */
  | 'last-copy'
  /** There is no primary: all members were down, or the last primary is back and closed. */
  | 'no-primary'
  /** An earlier failover was not finished. */
  | 'half-done'
  /** A person wants another primary. */
  | 'switchover'
  /** Somebody is about to stop the primary, or has removed it. Another one takes over first. */
  | 'leaving';

/** What a member needs. */
export interface Repair {
  readonly member: string;
  /**
   * - `rejoin`: compare it with the primary, then let it follow, or replace its data.
   * - `detach`: close it and stop its receiver, since it runs an older MySQL than the primary.
   * - `fix settings`: set what acknowledgments rely on.
   * - `release commits`: write something, so that a replica acknowledges it and all before it.
   * - `stop writes`: it is the only member with data. It serves reads until another has a copy.
   * - `hold`, `release hold`: set or clear its mark for unlogged data.
   * - `give up`: record that its GTID set no longer describes its data.
   * - `declare GTIDs`: add the GTIDs that were added to the primary's `gtid_purged` manually.
   */
  readonly action:
    | 'rejoin'
    | 'detach'
    | 'fix settings'
    | 'release commits'
    | 'stop writes'
    | 'hold'
    | 'release hold'
    | 'give up'
    | 'declare GTIDs';
  readonly reason: string;
}

interface Base {
  readonly situation: Situation;
  /** Why, in words for a person. */
  readonly reason: string;
}

/** Another member becomes the primary. `act/failover.ts` has the steps. */
export interface Failover extends Base {
  readonly kind: 'failover';
  /** Name of the old primary; undefined when it is unknown. */
  readonly from: string | undefined;
  /** The old primary still works: close it in order first. */
  readonly drain: boolean;
  /** Members to fence: all that answer. An old primary that is drained is added by `look.ts`. */
  readonly fence: readonly string[];
  /** Takes over if it is as good as the others. */
  readonly prefer: string | undefined;
  /** There is no election without this member: see `cold-start.ts`. */
  readonly awaited?: string;
  /** A person wants this member, and accepts that transactions are lost. */
  readonly accept?: string;
  /** The second round, after a member of another series has passed its transactions on: see `series.ts`. */
  readonly isRelayed?: boolean;
}

/** The command with which a person accepts that transactions are lost. */
export const ACCEPT_LOSS =
  'npx holdfast failover --accept-loss (on Kubernetes with --target kubernetes)';

/** What the operator does next. */
export type Decision =
  | (Base & { readonly kind: 'nothing'; readonly remedy?: string })
  | (Base & { readonly kind: 'wait' })
  | (Base & { readonly kind: 'refuse'; readonly remedy: string })
  | (Base & { readonly kind: 'first-start'; readonly primary: string })
  | (Base & { readonly kind: 'repair'; readonly repairs: readonly Repair[] })
  | Failover;
