import { widest } from './reach.ts';
import type { Reach, Statement } from './statement.ts';

/** A transaction that a failover has rolled back, and that its client may still believe to be open. */
export interface Abort {
  /** An empty transaction stands in for it on the member. */
  readonly hasStandIn: boolean;
  /** The client has got error 1213, which it may have ignored. */
  readonly isReported: boolean;
  /** It had neither changes nor locks, so its COMMIT can succeed. */
  readonly hadOnlyRead: boolean;
}

/**
 * - `run`: the statement runs, and the abort lasts.
 * - `try`: the same, with error 1213 in place of the error for a lost savepoint.
 * - `refuse`: it gets error 1213. The stand-in and the abort last.
 * - `report`: it gets error 1213. The stand-in ends, but the abort lasts.
 * - `fail`: it gets error 1213, which ends the abort as it ends a deadlock.
 * - `end`: it runs, and ends the abort.
 * - `close`: no response would be right for every client.
 */
export type AbortStep = 'run' | 'try' | 'refuse' | 'report' | 'fail' | 'end' | 'close';

interface Circumstances {
  /** That of the stored programs which the statement may run. */
  readonly programs: Reach;
  readonly isAutocommit: boolean;
}

/**
 * Frameworks ignore errors of statements that cannot lose a transaction on a stock server. So an abort
 * lasts until a ROLLBACK, or until a statement that locks rows or commits has reported it. A client
 * that retries without a ROLLBACK must be able to reach such a statement, so each error is a step
 * toward the end, and there are three at most.
 */
export function stepAfterAbort(
  { hasStandIn, isReported, hadOnlyRead }: Abort,
  statement: Statement,
  { programs, isAutocommit }: Circumstances,
): AbortStep {
  const { kind, isDiagnostic, isSavepoint, uses } = statement;
  if (isDiagnostic === true) return 'run';
  if (kind === 'rollback' || (kind === 'commit' && hadOnlyRead && hasStandIn)) return 'end';
  const isUnchanged = statement.reach === 'autocommit' && kind === 'set' && isAutocommit;
  const reach = widest(isUnchanged ? 'nothing' : statement.reach, programs);
  if (reach === 'rows') return 'fail';
  if (reach === 'commit') return hasStandIn ? 'report' : 'fail';
  // An OK would confirm a commit. A pool that only resets the connection would ignore an error,
  // and its next user's writes would never commit.
  if (reach === 'autocommit') return isReported ? 'close' : 'report';
  if (reach === 'tables') return hasStandIn ? 'report' : 'run';
  if (isReported) return 'run';
  if (reach === 'session' || uses.length > 0) return 'refuse';
  return isSavepoint === true ? 'try' : 'run';
}
