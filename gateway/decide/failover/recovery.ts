/** The facts that decide whether a session can continue on the new primary after a failover. */
export interface Situation {
  /**
   * Describes session state that cannot be recreated on the new primary. Undefined if there is
   * none.
   */
  readonly pin: string | undefined;
  /**
   * The number of the session's commits on the new primary, minus those confirmed to the client.
   */
  readonly extraCommits: number;
  /**
   * Whether `extraCommits` is exact. False if a finished statement may have committed without the
   * gateway counting that commit.
   */
  readonly isCountExact: boolean;
  /**
   * The kind of command that was in flight when the member failed.
   * - `commit`: a command that commits at most once, and whose success response the gateway knows
   * in advance.
   * - `unrepeatable`: a command, such as KILL, whose effect cannot be detected by counting the
   * session's commits.
   * - `streaming`: a command whose response the client has partly received.
   */
  readonly inFlight: 'nothing' | 'statement' | 'commit' | 'unrepeatable' | 'streaming';
  readonly transaction: 'none' | 'replayable' | 'unreplayable';
}

/**
 * The action to take for a session after a failover:
 * - `resume`: restore the session, and resend the statement that was in flight.
 * - `replay`: like `resume`, but first replay the open transaction.
 * - `committed`: the commit that was in flight has succeeded.
 * - `abort`: the open transaction is rolled back; respond with error 1213.
 * - `close`: close the client's connection.
 */
export type Recovery =
  | { readonly kind: 'resume' | 'replay' | 'committed' | 'abort' }
  | { readonly kind: 'close'; readonly reason: string; readonly label: Label };

/** The `reason` label in the metric of closed connections. */
type Label = 'session_state' | 'partial_result' | 'response_lost' | 'other';

const WITHOUT_COMMIT = { none: 'resume', replayable: 'replay', unreplayable: 'abort' } as const;

const close = (reason: string, label: Label): Recovery => ({ kind: 'close', reason, label });

/**
 * Decides how a session continues after a failover. A transaction that the new primary lacks is
 * treated as uncommitted. It cannot arrive later, because the failover has detached the replicas
 * from the old primary. The client's connection is closed unless there is evidence that continuing
 * is safe.
 */
export function decideRecovery(situation: Situation): Recovery {
  const { pin, extraCommits, isCountExact, inFlight, transaction } = situation;
  if (pin !== undefined) return close(`the session depends on ${pin}`, 'session_state');
  if (inFlight === 'streaming')
    return close('a part of the result has been sent', 'partial_result');
  if (extraCommits < 0) return close('a forced failover has lost commits of the session', 'other');

  if (inFlight === 'commit' && isCountExact && extraCommits === 1) return { kind: 'committed' };
  const areAllFinished = inFlight === 'nothing' && !isCountExact && extraCommits > 0;
  if (inFlight !== 'unrepeatable' && (extraCommits === 0 || areAllFinished))
    return { kind: WITHOUT_COMMIT[transaction] };
  return close('a statement may have taken effect, and its response is lost', 'response_lost');
}
