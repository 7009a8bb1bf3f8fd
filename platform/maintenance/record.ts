import { randomUUID } from 'node:crypto';
import type { Store } from '../../common/deployment/store.ts';
import type { ErrorCode } from '../../common/errors/codes.ts';

/** A request for a maintenance operation. Each operation adds its own JSON-serializable fields. */
export interface Request {
  /** The key of the operation in operations.ts. */
  readonly kind: string;
}

export type Outcome =
  | { readonly kind: 'done'; readonly reason: string }
  | { readonly kind: 'failed'; readonly reason: string; readonly code: ErrorCode };

/**
 * The record of an installation's current or last maintenance operation. A record without an
 * outcome also acts as the lock that excludes other operations. The record contains no secret.
 * Times are ISO 8601.
 */
export interface OperationRecord {
  readonly id: string;
  readonly request: Request;
  readonly requestedAt: string;
  /** The last step that was begun. */
  readonly step: string | null;
  /** Set while the operation is waiting. `since` is not reset when only the reason changes. */
  readonly waiting: { readonly reason: string; readonly since: string } | null;
  /**
   * State that the operation saves in order to resume after an interruption. It holds what cannot
   * be derived from the cluster.
   */
  readonly checkpoint: object;
  /** The last lines of progress, numbered from 1. */
  readonly progress: readonly { readonly number: number; readonly text: string }[];
  readonly outcome: Outcome | null;
  /** The previous operation's outcome, kept for a command that is still polling for it. */
  readonly previous?: Pick<OperationRecord, 'id' | 'outcome'>;
}

/** Stores the operation record. The value is undefined until the first operation. */
export type RecordStore = Store<OperationRecord | undefined>;

/** An operation as shown in the status. */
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

/** Whether the operation has been waiting long enough that a repair may preempt it. */
export const isStalled = ({ waiting }: OperationRecord): boolean =>
  waiting !== null && Date.now() - Date.parse(waiting.since) > STALLED_MS;

/**
 * Returns the status's `operation` field, which is absent unless an operation is in progress or has
 * failed. Only a command requests a pause, and it has reported a refusal that changed nothing.
 */
export function operationStatus(record: OperationRecord | undefined): {
  readonly operation?: OperationView;
} {
  if (record === undefined || record.outcome?.kind === 'done') return {};
  const { id, request, requestedAt, step, waiting, outcome } = record;
  if (request.kind === 'pause' && step === null && outcome !== null) return {};
  return { operation: { id, request, requestedAt, step, waiting, outcome } };
}

export const waitingText = (reason: string): string =>
  reason.startsWith('waiting ') ? reason : `waiting: ${reason}`;

/**
 * Describes an operation in one sentence, which has no final period unless the operation has ended.
 */
export function describeOperation({ request, step, waiting, outcome }: OperationView): string {
  const subject = `The ${request.kind} operation`;
  if (outcome !== null) return `${subject} has stopped: ${outcome.reason}`;
  const detail = waiting === null ? (step ?? 'not started yet') : waitingText(waiting.reason);
  return `${subject} is in progress (${detail})`;
}
