import type { ErrorCode } from '../../../common/errors/codes.ts';
import type { Decision } from '../operation.ts';
import { keyOf, subjectOf, type Wanted } from './adapter.ts';

export interface Placed extends Wanted {
  /**
   * The shard on which to create the account. Optional for an account with a role, which defaults
   * to the shard of the account's databases.
   */
  readonly shard?: number | undefined;
  /** On Kubernetes, the namespaces in which the reconciler keeps a copy of the login's Secret. */
  readonly copyTo?: readonly string[];
}

/**
 * A request to create databases and accounts. The request contains no passwords. The maintenance
 * reconciler generates the passwords, and writes them only to the credential store.
 */
export interface DatabasesRequest {
  readonly kind: 'databases';
  readonly accounts: readonly Placed[];
}

/**
 * The result for one account. `text` describes the changes (empty if none), or the failure if
 * `code` is set.
 */
export interface Result {
  readonly text: string;
  readonly code?: ErrorCode;
}

/** The results of the accounts attempted so far, by credential store key. */
export type Results = Partial<Record<string, Result>>;

export interface CreateAction {
  readonly kind: 'create';
  readonly accounts: readonly Placed[];
  readonly reason: string;
}

/**
 * Decides what to create next. Databases and their owner accounts come first, one at a time per
 * shard. Accounts that specify a `role` follow. If one creation fails, the remaining ones still
 * run. The final decision's `reason` has one line for each failure and each change.
 */
export function next({ accounts }: DatabasesRequest, results: Results): Decision<CreateAction> {
  const pending = accounts.filter((one) => !Object.hasOwn(results, keyOf(one)));
  if (pending.length > 0) {
    const owners = pending.filter(({ role }) => role === undefined);
    const firsts = owners.filter((one) => one === owners.find(({ shard }) => shard === one.shard));
    const batch = owners.length > 0 ? firsts : pending.slice(0, 1);
    const subjects = batch.map((one) => `the ${subjectOf(keyOf(one))}`);
    return { kind: 'create', accounts: batch, reason: `setting up ${subjects.join(', ')}` };
  }
  const all = accounts.flatMap((one) => results[keyOf(one)] ?? []);
  const failures = all.filter(({ code }) => code !== undefined);
  const changes = all.filter(({ code, text }) => code === undefined && text !== '');
  const reason = [...failures, ...changes].map(({ text }) => text).join('\n');
  const code = failures[0]?.code;
  return code === undefined ? { kind: 'done', reason } : { kind: 'failed', reason, code };
}
