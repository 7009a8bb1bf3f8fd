import type { Context, Operation } from './operation.ts';
import { Reconciler } from './reconciler.ts';
import { newRecord, type RecordStore, type Request } from './record.ts';
import { summaryOf } from './request.ts';

/**
 * Runs a maintenance operation to completion, and keeps its progress only in memory. The caller
 * must ensure that no other operation is running.
 * @returns the operation's summary
 * @throws Problem when the operation fails, or the abort reason when the signal aborts
 */
export async function runInline<Desired extends Request>(
  operation: Operation<Desired>,
  desired: Desired,
  { installation, report, signal }: Pick<Context, 'installation' | 'report' | 'signal'>,
): Promise<string> {
  const ended = new AbortController();
  let record = newRecord(desired);
  const store: RecordStore = {
    read: async () => ({ value: record, version: '' }),
    async write(next) {
      const line = next.progress.at(-1);
      if (line !== undefined && line !== record.progress.at(-1)) report(line.text);
      record = next;
      if (record.outcome !== null) ended.abort();
      return true;
    },
  };
  await new Reconciler({
    installation,
    store,
    operations: { [desired.kind]: operation },
    log: () => undefined,
    signal: AbortSignal.any([signal, ended.signal]),
  }).run();
  signal.throwIfAborted();
  return summaryOf(record.outcome);
}
