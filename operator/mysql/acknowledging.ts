import type { MemberStatus } from '../decide/observation.ts';
import type { MemberControl } from './control.ts';

const FLUSH_MS = 5000;

/**
 * Turns a replica's semisynchronous acknowledgments and `sync_relay_log` on or off together.
 * Restarts a running receiver thread, because the acknowledgment setting takes effect only when the
 * receiver connects.
 */
export async function setAcknowledging(
  control: MemberControl,
  isOn: boolean,
  { receiver }: MemberStatus,
): Promise<void> {
  if (receiver.state !== 'off') await control.stopReceiver();
  if (isOn) {
    // Rotating the relay log flushes to disk the transactions that arrived while sync_relay_log was
    // 0.
    if (receiver.host !== '') await control.run("FLUSH LOCAL RELAY LOGS FOR CHANNEL ''", FLUSH_MS);
    await control.run('SET GLOBAL sync_relay_log = 1, GLOBAL rpl_semi_sync_replica_enabled = ON');
  } else {
    await control.run('SET GLOBAL rpl_semi_sync_replica_enabled = OFF, GLOBAL sync_relay_log = 0');
  }
  if (receiver.state !== 'off') await control.startReceiver();
}
