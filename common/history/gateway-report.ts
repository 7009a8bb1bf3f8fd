/** The path on a gateway's metrics port that serves its {@link GatewayReport}. */
export const FAILOVERS_PATH = '/failovers';

/** What happened to a gateway's sessions when the primary of `epoch` replaced the previous one. */
export interface EpochCounts {
  readonly epoch: number;
  readonly continued: number;
  readonly aborted: number;
  readonly closed: number;
  readonly pending: number;
}

/** A gateway's session counts for the recent changes of the primary. */
export interface GatewayReport {
  readonly uptimeMs: number;
  /** For each shard, the primaries that the gateway has seen, oldest first. */
  readonly shards: readonly (readonly EpochCounts[])[];
}
