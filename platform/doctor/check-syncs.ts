import type { MemberView } from '../../operator/view.ts';
import { ok, sentence, warning, type Finding } from './finding.ts';

/** Network SSDs sync within a few milliseconds, so only a throttled or unsuitable disk exceeds this. */
const SLOW_SYNC_MS = 20;
/** About half a minute of writes. Fewer samples may only reflect a busy startup. */
const MIN_SAMPLES = 30;

/** Checks that a replica uses its sync proxy, and that its disk syncs fast enough. */
export function checkSyncs({ name, relayLogSync }: MemberView): readonly Finding[] {
  if (!relayLogSync) return [];
  const { bypassReason, latencyMs, samples } = relayLogSync;
  if (bypassReason !== null) {
    const cause = sentence(`${name} bypasses its sync proxy, which ${bypassReason}`);
    const remedy =
      "Writes stay durable, but the replica can lag. Read the proxy's log, and see " +
      'docs/guides/monitoring.md#holdfastsyncproxybypassed.';
    return [warning('sync-proxy', cause, remedy)];
  }
  if (latencyMs === null || samples < MIN_SAMPLES) return [];
  const latency = `A relay log sync on ${name} takes ${latencyMs.toFixed(1)} ms`;
  if (latencyMs <= SLOW_SYNC_MS) return [ok('sync-latency', `${latency}.`)];
  const cause = `${latency}, which exceeds ${SLOW_SYNC_MS} ms. Each commit waits for several syncs.`;
  const remedy =
    "Raise the volume's IOPS and throughput limits, or move the member to a faster disk. " +
    'If the disk is not busy, check for a shortage of CPU.';
  return [warning('sync-latency', cause, remedy)];
}
