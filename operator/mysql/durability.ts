import { RECEIVED_SYNC_PERIOD, RECEIVED_TRACE_LEVEL } from '../../common/mysql/durability.ts';
import type { MemberStatus } from '../decide/observation.ts';
import type { RawStatus } from './raw-status.ts';

/*
 * A replica skips relay log syncs only while it has recorded its guarantor: the member that has the
 * unsynced commits on disk. See docs/internals/durability.md.
 */

interface Control {
  readonly run: (sql: string) => Promise<unknown>;
  readonly writePromise: (setting: string) => Promise<unknown>;
}

/**
 * Durably records which primary's commits this replica acknowledges without syncing; '' clears it.
 * The name is kept in an unused setting of the `epoch` replication channel.
 */
export async function recordGuarantor(control: Control, name: string): Promise<void> {
  await control.writePromise(`SOURCE_SSL_CRLPATH = '${name}'`);
}

/**
 * Lets a replica acknowledge commits without syncing its relay log. Call it only if the replica
 * still has every commit that it has acknowledged.
 */
export async function skipSyncs(control: Control, primary: string): Promise<void> {
  await recordGuarantor(control, primary);
  await control.run(`SET GLOBAL sync_relay_log = ${RECEIVED_SYNC_PERIOD}`);
}

/** Undoes {@link skipSyncs}. The member must have applied every commit that it did not sync. */
export async function resumeSyncs(control: Control): Promise<void> {
  await control.run('SET GLOBAL sync_relay_log = 1');
  await recordGuarantor(control, '');
}

export function readDurability({
  sourceTrace,
  promise,
  durable,
}: RawStatus): Pick<MemberStatus, 'durability' | 'guarantor' | 'skipsSyncs'> {
  const isReceived = sourceTrace === RECEIVED_TRACE_LEVEL;
  const guarantor = promise?.guarantor === '' ? undefined : promise?.guarantor;
  return {
    durability: isReceived ? 'received' : 'synced',
    guarantor,
    skipsSyncs:
      isReceived && guarantor !== undefined && durable.sync_relay_log === RECEIVED_SYNC_PERIOD,
  };
}
