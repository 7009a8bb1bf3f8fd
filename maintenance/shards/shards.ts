type Report = (text: string) => void;

interface FirstBackup {
  /** Remains until a later attempt has succeeded. */
  readonly problem: string | null;
  readonly failingMs?: number;
  readonly isRunning?: boolean;
}

export interface ObservedShard {
  /** A prepared shard has the service's schema and the gateway's procedures. */
  readonly state: 'absent' | 'started' | 'prepared';
  /** Why it cannot be prepared or used yet. */
  readonly pending?: string | undefined;
  /** Present while a new shard has no verified backup. */
  readonly backup?: FirstBackup | undefined;
}

export interface ObservedShards {
  /** All of them are in use. The other fields may then be empty. */
  readonly isJoined: boolean;
  /** By number. */
  readonly shards: readonly ObservedShard[];
  /** A client that starts now knows all shards. */
  readonly isPublished: boolean;
  /** The clients that the reconciler must restart, in order. */
  readonly outdated: readonly { readonly name: string; readonly kind: string }[];
  /** Why the platform's own rollout of the clients is incomplete. */
  readonly rollout?: string | undefined;
}

/** The part of an installation that adding shards changes. */
export interface Shards {
  /** @throws Problem when the installation cannot have that many shards */
  readonly observe: (count: number) => Promise<ObservedShards>;
  /** Absent where the manifests do these steps. */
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
