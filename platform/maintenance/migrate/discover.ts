import type { Store } from '../../../common/deployment/store.ts';
import { removeRehearsals } from '../../../data/migrate/check/rehearse/scratch.ts';
import { isUndecided } from '../../../data/migrate/cutover/attempt.ts';
import type { Logins } from '../../../data/migrate/state.ts';
import type { Installation } from '../installation.ts';
import type { OperationRecord } from '../record.ts';
import { withdraw } from './logins.ts';
import { clusterOf, findMigration, shardsOf } from './observe.ts';
import { isRecovery, type MigrateRequest, type StepRequest } from './request.ts';

const RECOVER: StepRequest = { kind: 'migrate', step: 'recover' };
/**
 * The delay before two cleanup tasks: removing source credentials that a killed command left
 * behind, and retrying the recovery of an interrupted migration step. No application is blocked
 * during this delay.
 */
const DELAY_MS = 30_000;

let lastOffer = { id: '', seenAt: 0 };
let lastSwept = '';

/** Returns a `recover` request if an earlier operation left a migration step incomplete. */
export async function discover(
  installation: Installation,
  last: OperationRecord | undefined,
  keepPolling: () => void,
): Promise<StepRequest | undefined> {
  const { value: logins } = await installation.migration.read();
  if (logins.offer !== undefined || logins.assignment !== undefined) keepPolling();
  await expireOffer(installation.migration, logins);
  if (logins.assignment === undefined) {
    await sweep(installation, last);
    return undefined;
  }
  if (isUndecided(logins.attempt)) return RECOVER;
  const found = await findMigration(installation, logins, new AbortController().signal);
  const { cutover, ending, isRestored = false } = found?.row.value ?? {};
  if (isRestored) return undefined;
  if (cutover !== undefined && cutover.stage !== 'retiring') return RECOVER;
  const hasJustFailed =
    last?.outcome?.kind === 'failed' &&
    isRecovery(last) &&
    Date.now() - Date.parse(last.requestedAt) < DELAY_MS;
  const isIncomplete = found === undefined || cutover !== undefined || ending !== undefined;
  return isIncomplete && !hasJustFailed ? RECOVER : undefined;
}

/**
 * Removes abandoned source credentials. `migrate check` and `migrate start` store the credentials
 * before they record their request, so a command that is killed in between leaves the credentials
 * behind.
 */
async function expireOffer(store: Store<Logins>, { offer }: Logins): Promise<void> {
  if (offer === undefined) return;
  if (offer.id !== lastOffer.id) lastOffer = { id: offer.id, seenAt: performance.now() };
  if (performance.now() - lastOffer.seenAt > DELAY_MS) await withdraw(store, offer.id);
}

/** Drops the scratch databases of a check that has failed before it could drop them itself. */
async function sweep(installation: Installation, last: OperationRecord | undefined): Promise<void> {
  if (last?.request.kind !== 'migrate' || last.outcome?.kind !== 'failed' || last.id === lastSwept)
    return;
  const request = last.request as MigrateRequest;
  if ('source' in request && (await shardsOf(installation)).includes(request.shard))
    await removeRehearsals(clusterOf(installation, request.shard));
  lastSwept = last.id;
}
