/** A shard whose writes the gateways are delaying, because no replica keeps up (flow control). */
export interface Throttling {
  readonly shard: number;
  /** The number of sessions that are being delayed, summed over all gateways. */
  readonly sessions: number;
}

/**
 * Finds the shards whose writes are being throttled.
 * @param pages the gateways' metrics, in the Prometheus text format
 */
export function throttlingIn(pages: readonly string[]): readonly Throttling[] {
  const series = /^holdfast_gateway_(throttling|throttled_sessions)\{shard="(\d+)"\} ([1-9]\d*)$/gm;
  const byShard = new Map<number, number>();
  for (const [, name, shard, value] of pages.join('\n').matchAll(series)) {
    const sessions = name === 'throttling' ? 0 : Number(value);
    byShard.set(Number(shard), (byShard.get(Number(shard)) ?? 0) + sessions);
  }
  return [...byShard]
    .map(([shard, sessions]) => ({ shard, sessions }))
    .sort((a, b) => a.shard - b.shard);
}
