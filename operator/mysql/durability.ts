import { RECEIVED_SYNC_PERIOD, RECEIVED_TRACE_LEVEL } from '../../common/mysql/durability.ts';
import type { MemberStatus } from '../decide/observation.ts';
import type { RawStatus } from './status/raw-status.ts';

/*
 * A replica may skip relay log syncs only while it has a recorded guarantor. The guarantor is the
 * member whose disk holds the commits that the replica has not synced. See
 * docs/internals/durability.md.
 */

interface Control {
  readonly run: (sql: string) => Promise<unknown>;
  readonly writePromise: (setting: string) => Promise<unknown>;
}

/**
 * Durably records a replica's guarantor: the primary whose commits the replica acknowledges without
 * syncing its relay log. An empty name clears the record. The name is stored in SOURCE_SSL_CRLPATH,
 * an otherwise unused setting of the replication channel named `epoch`.
 */
export async function recordGuarantor(control: Control, name: string): Promise<void> {
  await control.writePromise(`SOURCE_SSL_CRLPATH = '${name}'`);
}

/**
 * Lets a replica acknowledge commits without syncing its relay log to disk. Call this function only
 * if the replica has lost none of the commits that it acknowledged earlier.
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
