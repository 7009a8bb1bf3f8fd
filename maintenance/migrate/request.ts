import { randomUUID } from 'node:crypto';
import type { Store } from '../../common/deployment/store.ts';
import type { SourceLogin } from '../../migrate/server.ts';
import type { Logins, Selection } from '../../migrate/state.ts';
import type { OperationRecord, RecordStore } from '../record.ts';
import { refusal, requestOperation } from '../request.ts';
import { sourceName, updateLogins, withdraw } from './logins.ts';

/** The steps that use the login of the command. */
export interface StartRequest extends Selection {
  readonly kind: 'migrate';
  readonly step: 'check' | 'start';
  readonly shard: number;
  /** `HOST:PORT`. */
  readonly source: string;
}

/** For a cutover: the source's replicas that must have the fence. */
export interface ReplicaOptions {
  readonly replicas?: readonly Pick<SourceLogin, 'host' | 'port'>[];
  readonly ignoreOtherReplicas?: boolean;
}

/** The steps that use the login of the migration. Only the reconciler requests `recover`. */
export interface StepRequest extends ReplicaOptions {
  readonly kind: 'migrate';
  readonly step: 'verify' | 'cutover' | 'back' | 'cancel' | 'finish' | 'recover';
}

export type MigrateRequest = StartRequest | StepRequest;

/** Any step replaces a recovery, which may be waiting for a new password or for a lost source. */
export const isRecovery = ({ request }: OperationRecord): boolean =>
  request.kind === 'migrate' && (request as MigrateRequest).step === 'recover';

type Report = (line: string) => void;

/**
 * Offers a login to the reconciler, which keeps it only if a migration starts or continues with it.
 * @returns the summary, with the findings of the check. The copy has only begun by then
 * @throws Problem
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
    // The reconciler also removes an offer that is left behind.
    await withdraw(logins, offer.id).catch(() => undefined);
  }
}

/**
 * @returns the summary
 * @throws Problem
 */
export const requestStep = (
  records: RecordStore,
  step: Exclude<StepRequest['step'], 'recover'>,
  report: Report,
  options: ReplicaOptions = {},
): Promise<string> =>
  requestOperation<StepRequest>(
    records,
    { kind: 'migrate', step, ...options },
    { report, replaces: isRecovery },
  );
