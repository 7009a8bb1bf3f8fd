import type { Where } from '../../common/terminal/command.ts';
import { changeText, type Created } from '../../maintenance/databases/create.ts';
import { keyOf, type Wanted } from '../../maintenance/databases/home.ts';
import type { DatabasesRequest } from '../../maintenance/databases/next.ts';
import { createOnShard, homeAt } from '../../maintenance/databases/placement.ts';
import { newRecord } from '../../maintenance/record.ts';
import { follow } from '../../maintenance/request.ts';
import { platformAt } from '../operations/running-stack.ts';
import type { Homes } from './adapters.ts';

/**
 * Has the reconciler do the work, unless the record shows another operation. On Kubernetes it may
 * read only the Secrets of declared databases.
 * @returns what has changed; empty if nothing has
 */
async function requestCreation(where: Where, request: DatabasesRequest): Promise<string> {
  if (where.target !== 'local') return '';
  const store = await platformAt(where).record();
  const { value: last, version } = await store.read();
  const hasOtherFailed = last?.outcome?.kind === 'failed' && last.request.kind !== request.kind;
  if (last?.outcome === null || hasOtherFailed) return '';
  const record = newRecord(request, last);
  // A stack of an earlier release has no reconciler.
  const isRecorded = await store.write(record, version).catch(() => false);
  return isRecorded ? follow(store, record.id, () => {}) : '';
}

/** Creates an account. Its password comes from the store or from this process, never from the record. */
export async function createAccount(
  where: Where,
  homes: Homes,
  wanted: Wanted & { readonly shard: number },
): Promise<Created & { readonly change: string | undefined }> {
  const stored = await homeAt(homes, wanted.shard).store.read(keyOf(wanted));
  // The password of a database's second account is only printed.
  const isStored = stored === undefined || stored.user === wanted.user;
  const change = isStored
    ? await requestCreation(where, { kind: 'databases', accounts: [wanted] })
    : '';
  const created = await createOnShard(homes, wanted.shard, wanted);
  return { ...created, change: change || changeText(wanted, created) };
}
