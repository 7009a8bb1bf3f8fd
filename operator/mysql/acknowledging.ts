import type { MemberStatus } from '../decide/observation.ts';
import type { MemberControl } from './control.ts';

const FLUSH_MS = 5000;

/**
 * Switches a replica's acknowledgments and relay log syncs on or off together. MySQL negotiates
 * acknowledgments when the receiver connects, so a running receiver is restarted.
 */
export async function setAcknowledging(
  control: MemberControl,
  isOn: boolean,
  { receiver }: MemberStatus,
): Promise<void> {
  if (receiver.state !== 'off') await control.stopReceiver();
  if (isOn) {
    // Rotate the relay log to sync the transactions that were received without syncs.
    if (receiver.host !== '') await control.run("FLUSH LOCAL RELAY LOGS FOR CHANNEL ''", FLUSH_MS);
    await control.run('SET GLOBAL sync_relay_log = 1, GLOBAL rpl_semi_sync_replica_enabled = ON');
  } else {
    await control.run('SET GLOBAL rpl_semi_sync_replica_enabled = OFF, GLOBAL sync_relay_log = 0');
  }
  if (receiver.state !== 'off') await control.startReceiver();
}
