import { widest } from './reach.ts';
import type { Reach, Statement } from './statement.ts';

/** A transaction that a failover has rolled back, and that its client may still believe to be open. */
export interface Abort {
  /** Whether an empty placeholder transaction (the stand-in) is open on the member. */
  readonly hasStandIn: boolean;
  /** The client has received error 1213, but may have ignored it. */
  readonly isReported: boolean;
  /** The transaction had neither changes nor locks, so its COMMIT can succeed. */
  readonly hadOnlyRead: boolean;
}

/**
 * How to handle a statement in an aborted transaction.
 * - `run`: run the statement. The abort remains.
 * - `try`: like `run`, but replace the error for a lost savepoint with error 1213.
 * - `refuse`: return error 1213. The stand-in transaction and the abort remain.
 * - `report`: return error 1213. The stand-in ends, but the abort remains.
 * - `fail`: return error 1213 and end the abort, as after a deadlock.
 * - `end`: run the statement and end the abort.
 * - `close`: close the connection, because no response is right for every client.
 */
export type AbortStep = 'run' | 'try' | 'refuse' | 'report' | 'fail' | 'end' | 'close';

interface Circumstances {
  /**
   * What the stored programs that the statement may run can do to a transaction, such as lock rows.
   */
  readonly programs: Reach;
  readonly isAutocommit: boolean;
}

/**
 * Decides how to handle a statement after a failover has rolled back its transaction.
 *
 * Frameworks ignore errors of statements that cannot lose a transaction on a stock server. So an
 * abort lasts until a ROLLBACK, or until a statement that locks rows or commits has reported it. A
 * client that retries without a ROLLBACK must be able to reach such a statement, so each error
 * brings the abort closer to its end, and a client gets three errors at most.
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
  // The statement enables autocommit, so an OK would falsely confirm a commit. A pool that is only
  // resetting the connection would ignore an error, and its next user's writes would never commit.
  // So close the connection if the client has already had error 1213.
  if (reach === 'autocommit') return isReported ? 'close' : 'report';
  if (reach === 'tables') return hasStandIn ? 'report' : 'run';
  if (isReported) return 'run';
  if (reach === 'session' || uses.length > 0) return 'refuse';
  return isSavepoint === true ? 'try' : 'run';
}
