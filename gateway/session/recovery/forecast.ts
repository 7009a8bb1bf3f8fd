import type { Forecast } from '../../../common/deployment/sessions-api.ts';
import type { Recovery, Situation } from '../../decide/failover/recovery.ts';
import { SessionEnded } from '../../errors.ts';
import type { Recorder } from '../transaction/recorder.ts';
import type { SessionTransfer } from './transfer.ts';

const RISKS = {
  replay: 'aborted if the replay of its transaction returns other results',
  commit: 'closed if its running statement has committed something by then',
  cursor: 'closed at the next fetch from its cursor',
  connectionId: 'closed if it then reads CONNECTION_ID(), which it has stored',
  version: 'closed if the new primary has another MySQL version',
};

function rehearsed(
  transfer: SessionTransfer,
  extraCommits: number,
  transaction: Situation['transaction'],
): Recovery['kind'] | SessionEnded {
  try {
    return transfer.rehearse(extraCommits, transaction);
  } catch (error) {
    if (error instanceof SessionEnded) return error;
    throw error;
  }
}

/**
 * Tells what a failover would do to a session now, by running the recovery's own decisions.
 * @param lostWith why the loss of the command in flight would make the transaction unreplayable
 */
export function forecastOf(
  transfer: SessionTransfer,
  { state, log }: Recorder,
  lostWith: string | undefined,
): Forecast {
  const transaction = lostWith === undefined ? log.state : 'unreplayable';
  const kind = rehearsed(transfer, 0, transaction);
  const condition = transfer.link.isOnPrimary ? '' : ' (only if its replica is promoted or fails)';
  if (kind instanceof SessionEnded)
    return { outcome: 'close', reason: kind.message + condition, risks: [] };
  const risks = [
    kind === 'replay' && RISKS.replay,
    transfer.mayBeCommitting &&
      rehearsed(transfer, 1, transaction) instanceof SessionEnded &&
      RISKS.commit,
    transfer.link.cursors.values().some((one) => one.statementIn(log) === undefined) &&
      RISKS.cursor,
    state.connectionId !== 'unused' && RISKS.connectionId,
    state.dependsOnVersion && RISKS.version,
  ].filter((risk) => risk !== false);
  if (kind !== 'abort') return { outcome: 'continue', reason: null, risks };
  const reason = `the transaction cannot be replayed: ${lostWith ?? log.obstacle}${condition}`;
  return { outcome: 'abort', reason, risks };
}
