import type { ErrorCode } from '../../common/errors/codes.ts';
import type { Decision } from '../operation.ts';
import { keyOf, subjectOf, type Wanted } from './home.ts';

export interface Placed extends Wanted {
  /** Absent for an account with a role: the shard of its databases. */
  readonly shard?: number | undefined;
}

/** It has no passwords: the reconciler generates them, and writes them only to the store. */
export interface DatabasesRequest {
  readonly kind: 'databases';
  readonly accounts: readonly Placed[];
}

/** What has changed, which may be nothing; or, with a code, what has failed. */
export interface Result {
  readonly text: string;
  readonly code?: ErrorCode;
}

/** By the key of each account that was attempted. */
export type Results = Partial<Record<string, Result>>;

export interface CreateAction {
  readonly kind: 'create';
  readonly accounts: readonly Placed[];
  readonly reason: string;
}

/**
 * Creates the databases, one on each shard at a time, and then the accounts that read them. One that
 * fails does not hold back the others. The outcome has a line for each failure and each change.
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
