/** The facts that decide whether a session can continue on the new primary after a failover. */
export interface Situation {
  /** Session state that cannot be restored. */
  readonly pin: string | undefined;
  /**
   * The number of the session's commits on the new primary, minus those confirmed to the client.
   */
  readonly extraCommits: number;
  /** False if a finished statement may have committed without being counted. */
  readonly isCountExact: boolean;
  /**
   * The command that was in flight.
   * - `commit`: commits at most once, and its response is known in advance.
   * - `unrepeatable`: may have had an effect that the commit count does not show, such as a KILL.
   * - `streaming`: the client has received part of the response.
   */
  readonly inFlight: 'nothing' | 'statement' | 'commit' | 'unrepeatable' | 'streaming';
  readonly transaction: 'none' | 'replayable' | 'unreplayable';
}

/**
 * - `resume`: restore the session, and send the statement in flight again.
 * - `replay`: the same, after replaying the open transaction.
 * - `committed`: the commit in flight has succeeded.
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
 * Decides how a session continues after a failover. A transaction that is missing on a primary of a
 * later epoch can never appear, because the failover has fenced the member that might have it.
 * Unless there is evidence that continuing is safe, the connection is closed.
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
