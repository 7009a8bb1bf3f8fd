/** A session whose member is gone, as seen from a primary of a later epoch. */
export interface Situation {
  /** Session state that cannot be restored. */
  readonly pin: string | undefined;
  /** The session's commits that the new primary has, minus those that were confirmed to it. */
  readonly extraCommits: number;
  /**
   * - `commit`: it commits at most once, and its response is known in advance.
   * - `streaming`: the client has received a part of the response.
   */
  readonly inFlight: 'nothing' | 'statement' | 'commit' | 'streaming';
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

/** For the metric of closed connections. */
type Label = 'session_state' | 'partial_result' | 'response_lost' | 'other';

const close = (reason: string, label: Label): Recovery => ({ kind: 'close', reason, label });

/**
 * Decides how a session continues. A transaction that a primary of a later epoch lacks can never
 * appear, because the failover has fenced the member that might have it.
 */
export function decideRecovery({ pin, extraCommits, inFlight, transaction }: Situation): Recovery {
  if (pin !== undefined) return close(`the session depends on ${pin}`, 'session_state');
  if (inFlight === 'streaming')
    return close('a part of the result has been sent', 'partial_result');
  if (extraCommits < 0) return close('a forced failover has lost commits of the session', 'other');
  if (extraCommits === 1 && inFlight === 'commit') return { kind: 'committed' };
  if (extraCommits > 0)
    return close('a statement has committed, and its response is lost', 'response_lost');
  if (transaction === 'none') return { kind: 'resume' };
  return { kind: transaction === 'replayable' ? 'replay' : 'abort' };
}
