import { isOk, ofType, type Finding, type Operation } from '../history.ts';

/** The documented lag of the read port while its gateway has a primary. */
const MAX_LAG_MS = 2000;
/** A longer pause on the write port may mean that the gateway had no primary. */
const MAX_PAUSE_MS = 500;

/** Checks that the read port has seen the inserts that are older than its staleness bound. */
export function checkReadPort(operations: readonly Operation[], staleReadMs: number): Finding[] {
  const succeeded = operations.filter(isOk);
  const inserts = ofType(succeeded, 'insert').sort((a, b) => a.endMs - b.endMs);
  const primaryReads = ofType(succeeded, 'read').sort((a, b) => a.endMs - b.endMs);
  for (const read of ofType(succeeded, 'replica read')) {
    const missed = inserts.find(({ value }) => value > (read.value ?? 0));
    if (missed === undefined) continue;
    const lagMs = read.startMs - missed.endMs;
    if (lagMs <= MAX_LAG_MS) continue;
    const boundMs = hadPrimary(read, primaryReads) ? MAX_LAG_MS : Math.max(MAX_LAG_MS, staleReadMs);
    if (lagMs <= boundMs) continue;
    const text = `The read port missed an insert that was ${Math.ceil(lagMs)} ms old. Its bound is ${boundMs} ms.`;
    return [{ kind: 'stale replica read', text, operations: [missed, read] }];
  }
  return [];
}

/** Whether one server responded on the same gateway's write port all the time around a read. */
function hadPrimary(read: Operation, primaryReads: readonly Operation<'read'>[]): boolean {
  const [fromMs, toMs] = [read.startMs - 2 * MAX_PAUSE_MS, read.endMs + 2 * MAX_PAUSE_MS];
  const around = primaryReads.filter(
    ({ endpoint, endMs }) => endpoint === read.endpoint && endMs >= fromMs && endMs <= toMs,
  );
  const times = [...around.map(({ endMs }) => endMs), toMs];
  return (
    new Set(around.map(({ server }) => server)).size === 1 &&
    times.every((atMs, index) => atMs - (times[index - 1] ?? fromMs) <= MAX_PAUSE_MS)
  );
}
