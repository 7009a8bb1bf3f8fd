import type { Statement } from '../../decide/statements/statement.ts';
import type { Exchange } from '../connection/link.ts';
import type { Recorder } from './recorder.ts';

/**
 * Decides whether a statement needs a follow-up command even if it reports no GTID. A member that is
 * shutting down can return OK for an unreplicated commit, but responds to nothing after it.
 */
export function confirmationOf(
  statement: Statement | undefined,
  { state, log }: Recorder,
): Exchange['confirm'] {
  if (statement === undefined || statement.neverCommits === true) return undefined;
  const { kind, pin, callsRoutine } = statement;
  if (kind === 'commit') {
    // A transaction that appears to have only read may have written through a function in a view.
    // The response then has a GTID.
    const isEmpty = log.showsOnlyReads && state.pin === undefined;
    return state.isInTransaction && !isEmpty ? 'pipelined' : undefined;
  }
  if (kind === 'ddl' || kind === 'other') return 'after';
  if ((state.pin ?? pin) === undefined) return undefined;
  // A pinned session may have turned off GTID tracking, so check each statement that might commit.
  const mayCommit = state.isInTransaction
    ? kind === 'begin' || kind === 'set'
    : kind !== 'read' || callsRoutine === true;
  return mayCommit ? 'after' : undefined;
}
