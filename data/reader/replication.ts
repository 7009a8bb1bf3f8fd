import { join } from 'node:path';
import { formatGtidSet, parseUnion } from '../../common/gtid/set.ts';
import { READER_USER } from '../../common/names.ts';
import type { ReaderConfig } from './config.ts';
import type { ReplicationState } from './decide.ts';
import type { Server } from './server.ts';

/* The statements with which a reader follows the gateway's binary log. */

export const gatewayCaFile = ({ directory }: ReaderConfig): string =>
  join(directory, 'gateway-ca.pem');

/** Replaces the replication channels, which a clone inherits from its donor, and starts applying. */
export async function startReplication(
  { query }: Server,
  config: ReaderConfig,
  password: string,
): Promise<void> {
  const { gatewayHost, gatewayPort, gatewayCa, verifiesName, settings } = config;
  await query('STOP REPLICA');
  await query('RESET REPLICA ALL');
  await query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_USER = ?,
      SOURCE_PASSWORD = ?, GET_SOURCE_PUBLIC_KEY = 1, SOURCE_SSL = ?, SOURCE_SSL_CA = ?,
      SOURCE_SSL_VERIFY_SERVER_CERT = ?, SOURCE_DELAY = ?, SOURCE_AUTO_POSITION = 1,
      SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 4294967295, SOURCE_HEARTBEAT_PERIOD = 2`,
    [
      gatewayHost,
      gatewayPort,
      READER_USER,
      password,
      ...(gatewayCa === '' ? [0, '', 0] : [1, gatewayCaFile(config), Number(verifiesName)]),
      settings.delaySeconds,
    ],
  );
  await query('START REPLICA');
}

/** Restarts the receiver with this password. The applier and the relay log are not affected. */
export async function reconnect({ query }: Server, password: string): Promise<void> {
  await query('STOP REPLICA IO_THREAD');
  await query('CHANGE REPLICATION SOURCE TO SOURCE_PASSWORD = ?', [password]);
  await query('START REPLICA IO_THREAD');
}

export async function readReplication({ query }: Server): Promise<ReplicationState> {
  const row = await query('SHOW REPLICA STATUS');
  const text = (column: string): string => String(row?.[column] ?? '');
  const failure = (thread: 'IO' | 'SQL'): ReplicationState['applierError'] =>
    text(`Last_${thread}_Error`) === ''
      ? undefined
      : { errno: Number(text(`Last_${thread}_Errno`)), text: text(`Last_${thread}_Error`) };
  const lag = text('Seconds_Behind_Source');
  const isReceiving = text('Replica_IO_Running') === 'Yes';
  return {
    isReceiving,
    isConnecting: text('Replica_IO_Running') === 'Connecting',
    receiverError: failure('IO'),
    isApplying: text('Replica_SQL_Running') === 'Yes',
    applierError: failure('SQL'),
    // MySQL reports 0 while the receiver tries to connect.
    lagSeconds: isReceiving && lag !== '' ? Number(lag) : null,
  };
}

/** The transactions that the reader has applied, or will apply from its relay log. */
export async function readTransactions({ query }: Server): Promise<string> {
  const row = await query('SHOW REPLICA STATUS');
  const own = await query('SELECT @@global.gtid_executed AS executed');
  const received = row?.['Source_User'] === READER_USER ? row['Retrieved_Gtid_Set'] : '';
  return formatGtidSet(parseUnion([String(received), String(own?.['executed'])]));
}
