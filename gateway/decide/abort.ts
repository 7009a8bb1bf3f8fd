import type { Statement } from './statement.ts';

/** A transaction that a failover has rolled back, and that its client may still believe to be open. */
export interface Abort {
  /** An empty transaction stands in for it on the member. */
  readonly hasStandIn: boolean;
  /** It had neither changes nor locks, so its COMMIT can succeed. */
  readonly hadOnlyRead: boolean;
}

/**
 * - `run`: the statement runs, and the abort lasts.
 * - `try`: the same, with error 1213 in place of the error for a lost savepoint.
 * - `report`: it gets error 1213, which the client may ignore. The stand-in ends, but the abort lasts.
 * - `fail`: it gets error 1213, which ends the abort as it ends a deadlock.
 * - `end`: it runs, and ends the abort.
 */
export type AbortStep = 'run' | 'try' | 'report' | 'fail' | 'end';

/**
 * Frameworks ignore errors of statements that cannot lose a transaction on a stock server. So an abort
 * lasts until a ROLLBACK, or until a statement that locks rows or commits has reported it. A client
 * that retries without a ROLLBACK must be able to reach such a statement, so the others fail once at most.
 * @param writesInProgram it may run a stored program that writes
 */
export function stepAfterAbort(
  { hasStandIn, hadOnlyRead }: Abort,
  statement: Statement,
  writesInProgram: boolean,
): AbortStep {
  const { kind, isDiagnostic, isSavepoint, locksOrEnds, ignoresTransaction } = statement;
  if (isDiagnostic === true) return 'run';
  if (kind === 'rollback' || (kind === 'commit' && hadOnlyRead)) return 'end';
  if (ignoresTransaction === true) return hasStandIn && isSavepoint === true ? 'try' : 'run';
  if (locksOrEnds === true || writesInProgram) return 'fail';
  return hasStandIn ? 'report' : 'run';
}
