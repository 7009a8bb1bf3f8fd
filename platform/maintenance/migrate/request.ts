import { randomUUID } from 'node:crypto';
import type { Store } from '../../../common/deployment/store.ts';
import type { Named } from '../../../common/sql/token-cursor.ts';
import type { SourceLogin } from '../../../data/migrate/server.ts';
import type { Logins, Selection } from '../../../data/migrate/state.ts';
import type { OperationRecord, RecordStore } from '../record.ts';
import { refusal, requestOperation } from '../request.ts';
import { sourceName, updateLogins, withdraw } from './logins.ts';

/** A request for a step that uses the source login supplied by the CLI command. */
export interface StartRequest extends Selection {
  readonly kind: 'migrate';
  readonly step: 'check' | 'start';
  readonly shard: number;
  /** The source's address, as `HOST:PORT`. */
  readonly source: string;
}

/**
 * Selects which replicas of the source server a migration's cutover checks. The cutover verifies
 * that those replicas, like the source, reject application writes.
 */
interface ReplicaOptions {
  readonly replicas?: readonly Pick<SourceLogin, 'host' | 'port'>[];
  readonly ignoreOtherReplicas?: boolean;
}

export interface CutoverOptions extends ReplicaOptions {
  readonly maxPauseMs?: number;
  /**
   * Only describes what this step would do to accounts. It is requested with `verify`, so that an
   * older reconciler, which ignores this field, changes nothing either.
   */
  readonly preview?: 'cutover' | 'back';
}

/**
 * A request for a step that uses the migration's stored login. Only the reconciler requests
 * `recover`.
 */
export interface StepRequest extends CutoverOptions {
  readonly kind: 'migrate';
  readonly step: 'verify' | 'cutover' | 'back' | 'cancel' | 'finish' | 'recover';
  /**
   * Copies tables again instead. It is requested with `verify`, because an older reconciler would
   * take an unknown step for a cutover.
   */
  readonly recopy?: RecopyRequest;
}

export interface RecopyRequest {
  /** Appears in the status once the tables are complete. */
  readonly id: string;
  readonly tables: readonly Named[];
}

export const RECOPY_ACCEPTED = 'The follower copies the tables again.';

export type MigrateRequest = StartRequest | StepRequest;

/**
 * Whether the operation is the automatic `recover` step, which completes an interrupted migration
 * step. A step that the user requests is allowed to preempt `recover`, because `recover` can be
 * stuck waiting for a new password or an unreachable source.
 */
export const isRecovery = ({ request }: OperationRecord): boolean =>
  request.kind === 'migrate' && (request as MigrateRequest).step === 'recover';

type Report = (line: string) => void;

/**
 * Asks the reconciler to run `migrate check` or `migrate start`. The reconciler keeps the source's
 * credentials only if a migration starts or continues with them. Does not wait for the data to be
 * copied.
 * @returns the summary, including the findings of the check
 * @throws Problem if the request is refused or fails
 */
export async function requestStart(
  { records, logins }: { readonly records: RecordStore; readonly logins: Store<Logins> },
  { step, shard, databases, wayBack }: Omit<StartRequest, 'kind' | 'source'>,
  login: SourceLogin,
  report: Report,
): Promise<string> {
  const selection = { databases: [...new Set(databases)].sort(), wayBack };
  const request = { kind: 'migrate', step, shard, source: sourceName(login), ...selection };
  const { value: last } = await records.read();
  if (
    last?.outcome === null &&
    !isRecovery(last) &&
    JSON.stringify(last.request) !== JSON.stringify(request)
  )
    throw refusal(last);
  const offer = { id: randomUUID(), login };
  await updateLogins(logins, (stored) => ({ ...stored, offer }));
  try {
    return await requestOperation(records, request, { report, replaces: isRecovery });
  } finally {
    // Remove the temporarily stored source login. A failure is harmless, because the reconciler
    // also removes leftover logins.
    await withdraw(logins, offer.id).catch(() => undefined);
  }
}

/**
 * Requests a migration step, and waits until the step ends.
 * @returns the step's summary
 * @throws Problem if the step is refused or fails
 */
export const requestStep = (
  records: RecordStore,
  step: Exclude<StepRequest['step'], 'recover'>,
  report: Report,
  options: Omit<StepRequest, 'kind' | 'step'> = {},
): Promise<string> =>
  requestOperation<StepRequest>(
    records,
    { kind: 'migrate', step, ...options },
    { report, replaces: isRecovery },
  );
