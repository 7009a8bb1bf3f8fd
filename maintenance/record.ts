import { randomUUID } from 'node:crypto';
import type { Store } from '../common/deployment/store.ts';
import type { ErrorCode } from '../common/errors/codes.ts';

/** What an administrator wants. Each operation adds its own fields, as JSON. */
export interface Request {
  /** The key of the operation in operations.ts. */
  readonly kind: string;
}

export type Outcome =
  | { readonly kind: 'done'; readonly reason: string }
  | { readonly kind: 'failed'; readonly reason: string; readonly code: ErrorCode };

/**
 * The current or last operation of an installation. Until it has an outcome, it is also the lock
 * that excludes other operations. It contains no secret. Times are ISO 8601.
 */
export interface OperationRecord {
  readonly id: string;
  readonly request: Request;
  readonly requestedAt: string;
  /** The last step that was begun. */
  readonly step: string | null;
  /** `since` stays when only the reason changes. */
  readonly waiting: { readonly reason: string; readonly since: string } | null;
  /** What the operation must remember because it cannot observe it. */
  readonly checkpoint: object;
  /** The last lines of progress, numbered from 1. */
  readonly progress: readonly { readonly number: number; readonly text: string }[];
  readonly outcome: Outcome | null;
  /** The operation before this one, for a command that has not seen its end yet. */
  readonly previous?: Pick<OperationRecord, 'id' | 'outcome'>;
}

/** Its value is undefined until the first operation. */
export type RecordStore = Store<OperationRecord | undefined>;

/** An operation in the status. */
export type OperationView = Omit<OperationRecord, 'checkpoint' | 'progress' | 'previous'>;

const LINES_KEPT = 100;
const STALLED_MS = 30_000;

export const newRecord = (request: Request, last?: OperationRecord): OperationRecord => ({
  id: randomUUID(),
  request,
  requestedAt: new Date().toISOString(),
  step: null,
  waiting: null,
  checkpoint: {},
  progress: [],
  outcome: null,
  ...(last && { previous: { id: last.id, outcome: last.outcome } }),
});

export function withProgress(record: OperationRecord, text: string): OperationRecord {
  const line = { number: (record.progress.at(-1)?.number ?? 0) + 1, text };
  return { ...record, progress: [...record.progress, line].slice(-LINES_KEPT) };
}

/** Whether it has waited so long that a repair may go ahead of it. */
export const isStalled = ({ waiting }: OperationRecord): boolean =>
  waiting !== null && Date.now() - Date.parse(waiting.since) > STALLED_MS;

/** The field of the status, which is absent unless an operation is in progress or has failed. */
export function operationStatus(record: OperationRecord | undefined): {
  readonly operation?: OperationView;
} {
  if (record === undefined || record.outcome?.kind === 'done') return {};
  const { id, request, requestedAt, step, waiting, outcome } = record;
  return { operation: { id, request, requestedAt, step, waiting, outcome } };
}

export const waitingText = (reason: string): string =>
  reason.startsWith('waiting ') ? reason : `waiting: ${reason}`;

/** A sentence, without its period unless the operation has ended. */
export function describeOperation({ request, step, waiting, outcome }: OperationView): string {
  const subject = `The ${request.kind} operation`;
  if (outcome !== null) return `${subject} has stopped: ${outcome.reason}`;
  const detail = waiting === null ? (step ?? 'not started yet') : waitingText(waiting.reason);
  return `${subject} is in progress (${detail})`;
}
