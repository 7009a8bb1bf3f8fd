type Report = (text: string) => void;

interface FirstBackup {
  /** The last backup error. It is cleared only when a later attempt succeeds. */
  readonly problem: string | null;
  readonly failingMs?: number;
  readonly isRunning?: boolean;
}

export interface ObservedShard {
  /**
   * `prepared` means that the HTTP API's schema and the gateway's stored procedures are installed
   * on the shard.
   */
  readonly state: 'absent' | 'started' | 'prepared';
  /** Why the shard cannot be used yet, or cannot get its schema and stored procedures yet. */
  readonly pending?: string | undefined;
  /** Present while a new shard has no verified backup. */
  readonly backup?: FirstBackup | undefined;
}

export interface ObservedShards {
  /** Whether all requested shards are in use. If so, the other fields may be empty. */
  readonly isJoined: boolean;
  /** The state of each shard, indexed by shard number. */
  readonly shards: readonly ObservedShard[];
  /**
   * Whether the shard list has been updated, so that a newly started process connects to all
   * shards.
   */
  readonly isPublished: boolean;
  /**
   * The processes that do not know all shards yet, in the order in which the reconciler must
   * restart them.
   */
  readonly outdated: readonly { readonly name: string; readonly kind: string }[];
  /** Why the platform has not finished restarting the processes that connect to the shards. */
  readonly rollout?: string | undefined;
}

/** The platform adapter for adding shards. */
export interface Shards {
  /**
   * Reads the current state of an installation that is being expanded to `count` shards.
   * @throws Problem when the installation cannot have that many shards
   */
  readonly observe: (count: number) => Promise<ObservedShards>;
  /** The provisioning steps. Absent on Kubernetes, where the manifests perform them. */
  readonly provision?: {
    readonly start: (shard: number, report: Report) => Promise<void>;
    readonly prepare: (shard: number, report: Report) => Promise<void>;
    readonly publish: (count: number) => void;
  };
  /** Makes the API distribute new rows over all shards, and records that the shards are in use. */
  readonly join: (count: number, report: Report) => Promise<void>;
  /** The number of shards in the manifests. */
  readonly declared?: number;
}
