/** The parts of an installation that an event can be about. */
export const LAYERS = [
  'mysql',
  'operator',
  'gateway',
  'reader',
  'redis',
  'web',
  'nginx',
  'virtual-ip',
  'backup',
  'maintenance',
  'supervisor',
] as const;

/** One of {@link LAYERS}. */
export type Layer = (typeof LAYERS)[number];

/** What a change of the primary did to the sessions on the gateways' write port. */
export interface SessionCounts {
  /** Sessions that moved to the new primary without an error. */
  readonly continued: number;
  /** Sessions that stayed open, and whose transaction ended with error 1213. */
  readonly aborted: number;
  /** Sessions whose connection the gateway closed. */
  readonly closed: number;
  /** Sessions that had not moved yet at the last count. Idle sessions move lazily. */
  readonly pending: number;
  /** Why sessions may be missing from these counts. Empty if every gateway has reported. */
  readonly incomplete: readonly string[];
}

/** The details of a failover or switchover. */
export interface PrimaryChange {
  /** The old primary; null if it is unknown. */
  readonly from: string | null;
  readonly to: string;
  /** The number of the promotion. */
  readonly epoch: number;
  /** The operator's `situation`, such as `crashed`, `silent` or `switchover`. */
  readonly cause: string;
  /** The evidence for the cause, in words. */
  readonly reason: string;
  /** Null until the gateways have been queried. */
  readonly sessions: SessionCounts | null;
}

/** An event in the history. Its texts can contain names that users chose. */
export interface HistoryEntry {
  /** The time of the event, or of its last repetition, in ISO 8601 format. */
  readonly at: string;
  readonly layer: Layer;
  /** The process or pod that the event is about, such as `mysql-0`. */
  readonly process: string;
  /** Stable across releases, unlike the text. `docs/reference/events.md` lists the codes. */
  readonly code: string;
  readonly text: string;
  readonly isWarning?: true;
  /** For a failover, the time from the old primary's last response until the promotion ended. */
  readonly durationMs?: number;
  /** Set if the entry stands for several occurrences: their number, and the time of the first. */
  readonly repeated?: { readonly count: number; readonly firstAt: string };
  /** Set for the codes `FAILOVER` and `SWITCHOVER`. */
  readonly failover?: PrimaryChange;
  /** Set if the installation has several shards. */
  readonly shard?: number;
}

/** The result of `holdfast events`. */
export interface History {
  /** Oldest first. */
  readonly events: readonly HistoryEntry[];
  /** Why events may be missing, such as a damaged file or a shard that cannot be read. */
  readonly warnings: readonly string[];
}

/** Selects a part of the history. */
export interface HistoryQuery {
  /** Unix time in milliseconds. Default: all events. */
  readonly since?: number | undefined;
}
