import { setTimeout as sleep } from 'node:timers/promises';
import { NotRunningError, Problem } from '../../common/errors/problem.ts';
import { printable } from '../../common/terminal/printable.ts';
import { plainProgress } from '../../common/terminal/progress.ts';
import {
  describeOperation,
  newRecord,
  waitingText,
  type OperationRecord,
  type RecordStore,
  type Request,
} from './record.ts';

/* The CLI side of an operation: submits the request and reports its progress. */

const POLL_MS = 250;
/**
 * How long to retry reading the operation's stored state. This allows for a restart of the
 * Kubernetes API server.
 */
const UNREADABLE_MS = 120_000;
const NOT_STARTED_MS = 15_000;

export interface RequestOptions {
  readonly report: (line: string) => void;
  /**
   * Whether this request may replace the operation in progress, as a rollback replaces an upgrade.
   */
  readonly replaces?: (running: OperationRecord) => boolean;
}

export const refusal = (running: OperationRecord): Problem =>
  new Problem(
    `${describeOperation(running)}. Only one operation runs at a time. Retry when npx holdfast ` +
      'status no longer shows it.',
    { code: 'OPERATION_REFUSED' },
  );

/**
 * Submits a maintenance request, and reports the operation's progress. If an identical request is
 * already in progress, follows that one instead. The operation continues even if this process
 * exits.
 * @returns the summary of the operation
 * @throws Problem if a different operation is in progress, or if the requested operation fails
 */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- allows the fields of any request
export async function requestOperation<Desired extends Request>(
  store: RecordStore,
  request: Desired,
  { report, replaces }: RequestOptions,
): Promise<string> {
  for (;;) {
    const { value: last, version } = await store.read();
    if (last?.outcome === null) {
      if (JSON.stringify(last.request) === JSON.stringify(request)) {
        report('following the same operation, which is already in progress');
        return await follow(store, last.id, report);
      }
      if (replaces?.(last) !== true) throw refusal(last);
    }
    const record = newRecord(request, last);
    if (await store.write(record, version)) return await follow(store, record.id, report);
  }
}

/**
 * Reports the progress of a maintenance operation until the operation ends.
 * @returns the operation's summary
 */
export async function follow(
  store: RecordStore,
  id: string,
  report: RequestOptions['report'],
): Promise<string> {
  const { busy } = plainProgress((line) => report(waitingText(line.slice('waiting: '.length))));
  const startedAt = performance.now();
  for (let shown = 0; ; await sleep(POLL_MS)) {
    const record = await readWithRetry(store);
    if (record?.id !== id)
      return summaryOf(record?.previous?.id === id ? record.previous.outcome : null);
    for (const { number, text } of record.progress) if (number > shown) report(printable(text));
    shown = record.progress.at(-1)?.number ?? 0;
    if (record.outcome !== null) return summaryOf(record.outcome);
    if (record.waiting !== null) busy('waiting', record.waiting.reason);
    else if (record.step === null && performance.now() - startedAt > NOT_STARTED_MS)
      busy('waiting', 'the reconciler has not started the operation. Check npx holdfast status');
  }
}

/**
 * Returns the summary of a successful maintenance operation.
 * @throws Problem unless the operation has succeeded
 */
export function summaryOf(outcome: OperationRecord['outcome']): string {
  if (outcome === null)
    throw new Problem('Another request has replaced this one. Check npx holdfast status.');
  if (outcome.kind === 'failed') throw new Problem(outcome.reason, { code: outcome.code });
  return outcome.reason;
}

async function readWithRetry(store: RecordStore): Promise<OperationRecord | undefined> {
  for (const deadline = performance.now() + UNREADABLE_MS; ; await sleep(POLL_MS)) {
    try {
      return (await store.read()).value;
    } catch (cause) {
      if (!(cause instanceof NotRunningError) && performance.now() < deadline) continue;
      const message = `${(cause as Error).message}\nThe operation is recorded, and continues whenever holdfast runs.`;
      if (cause instanceof NotRunningError) throw new NotRunningError(message, { cause });
      throw new Problem(message, { code: 'UNAVAILABLE', cause });
    }
  }
}
