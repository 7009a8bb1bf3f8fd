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
  /** Why the shard cannot be prepared or used yet. */
  readonly pending?: string | undefined;
  /** Present while a new shard has no verified backup. */
  readonly backup?: FirstBackup | undefined;
}

export interface ObservedShards {
  /** Whether all requested shards are in use. If so, the other fields may be empty. */
  readonly isJoined: boolean;
  /** The state of each shard, indexed by shard number. */
  readonly shards: readonly ObservedShard[];
  /** Whether a client that starts now is configured with all shards. */
  readonly isPublished: boolean;
  /**
   * The processes that do not know all shards yet, in the order in which the reconciler must
   * restart them.
   */
  readonly outdated: readonly { readonly name: string; readonly kind: string }[];
  /** Why the platform's own rollout of the clients is incomplete. */
  readonly rollout?: string | undefined;
}

/** The platform adapter for adding shards. */
export interface Shards {
  /** @throws Problem when the installation cannot have that many shards */
  readonly observe: (count: number) => Promise<ObservedShards>;
  /** The provisioning steps. Absent on Kubernetes, where the manifests perform them. */
  readonly provision?: {
    readonly start: (shard: number, report: Report) => Promise<void>;
    readonly prepare: (shard: number, report: Report) => Promise<void>;
    readonly publish: (count: number) => void;
  };
  /** Gives every shard its share of the API's rows, and records that it is in use. */
  readonly join: (count: number, report: Report) => Promise<void>;
  /** The number of shards in the manifests. */
  readonly declared?: number;
}
