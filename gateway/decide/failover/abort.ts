import { widest } from '../statements/reach.ts';
import type { Reach, Statement } from '../statements/statement.ts';

/** A transaction that a failover has rolled back, and that its client may still believe to be open. */
export interface Abort {
  /** Whether an empty placeholder transaction is open on the member. */
  readonly hasPlaceholder: boolean;
  /** The client has received error 1213, but may have ignored it. */
  readonly isReported: boolean;
  /** The transaction had neither changes nor locks, so its COMMIT can succeed. */
  readonly hadOnlyRead: boolean;
}

/**
 * How to handle a statement after a failover has rolled back the client's transaction. The gateway
 * marks the session as aborted, and opens an empty placeholder transaction. Until the mark is
 * cleared, each statement gets one of these steps:
 * - `run`: run the statement.
 * - `try`: like `run`, but replace the error for a lost savepoint with error 1213 (deadlock).
 * - `refuse`: return error 1213, and keep the placeholder transaction open.
 * - `report`: return error 1213, and roll back the placeholder transaction.
 * - `fail`: return error 1213 and clear the mark, so that the session continues as after a
 * deadlock.
 * - `end`: run the statement and clear the mark.
 * - `close`: close the connection, because both an OK and an error would mislead some clients.
 */
export type AbortStep = 'run' | 'try' | 'refuse' | 'report' | 'fail' | 'end' | 'close';

interface Circumstances {
  /**
   * The strongest effect on a transaction, such as locking rows, of any stored program that the
   * statement might run.
   */
  readonly programs: Reach;
  readonly isAutocommit: boolean;
}

/**
 * Decides how to handle a statement after a failover has rolled back the client's transaction.
 *
 * The gateway reports the rollback as error 1213 (deadlock). One error is not always enough,
 * because frameworks ignore errors from statements that never cause a rollback on plain MySQL. So
 * the transaction stays marked as aborted until the client sends ROLLBACK, or gets the error from a
 * statement that locks rows or commits.
 *
 * A client that retries without a ROLLBACK must be able to reach such a statement. After each
 * error, the gateway therefore rejects fewer kinds of statement. A client gets at most three
 * errors.
 */
export function stepAfterAbort(
  { hasPlaceholder, isReported, hadOnlyRead }: Abort,
  statement: Statement,
  { programs, isAutocommit }: Circumstances,
): AbortStep {
  const { kind, isDiagnostic, isSavepoint, uses } = statement;
  if (isDiagnostic === true) return 'run';
  if (kind === 'rollback' || (kind === 'commit' && hadOnlyRead && hasPlaceholder)) return 'end';
  const isUnchanged = statement.reach === 'autocommit' && kind === 'set' && isAutocommit;
  const reach = widest(isUnchanged ? 'nothing' : statement.reach, programs);
  if (reach === 'rows') return 'fail';
  if (reach === 'commit') return hasPlaceholder ? 'report' : 'fail';
  // Turning autocommit on causes an implicit commit, so an OK would tell the client that its
  // rolled-back transaction has committed. Return error 1213 instead. If the client already got
  // that error, close the connection, because the statement may come from a connection pool's
  // reset. A pool would ignore the error and leave autocommit off, so the next user's writes would
  // never commit.
  if (reach === 'autocommit') return isReported ? 'close' : 'report';
  if (reach === 'tables') return hasPlaceholder ? 'report' : 'run';
  if (isReported) return 'run';
  if (reach === 'session' || uses.length > 0) return 'refuse';
  return isSavepoint === true ? 'try' : 'run';
}
