import type { WantedCounts } from '../../../common/config/sections/counts.ts';
import { isStalled, type OperationRecord, type RecordStore } from '../record.ts';
import { requestOperation } from '../request.ts';
import type { ShardsRequest } from '../shards/next.ts';
import type { ScaleRequest } from './next.ts';

/**
 * Whether a new scale request is allowed to replace the running maintenance operation. Only a
 * stalled scale operation can be replaced, so that users can correct a replica count that cannot be
 * reached.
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
