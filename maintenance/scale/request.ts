import type { WantedCounts } from '../../config/sections/counts.ts';
import { isStalled, type OperationRecord, type RecordStore } from '../record.ts';
import { requestOperation } from '../request.ts';
import type { ShardsRequest } from '../shards/next.ts';
import type { ScaleRequest } from './next.ts';

/**
 * A new request may replace a stalled scale operation, so that users can back out of an unreachable
 * count.
 */
const replaces = (running: OperationRecord): boolean =>
  running.request.kind === 'scale' && isStalled(running);

/**
 * Scales the tiers, then adds shards, and waits for both operations.
 * @throws Problem
 */
export async function requestCounts(
  store: RecordStore,
  { shards: count = 1, ...counts }: WantedCounts,
  report: (step: string) => void,
): Promise<void> {
  if (Object.keys(counts).length > 0)
    await requestOperation<ScaleRequest>(store, { kind: 'scale', counts }, { report, replaces });
  if (count > 1)
    await requestOperation<ShardsRequest>(store, { kind: 'shards', count }, { report });
}
