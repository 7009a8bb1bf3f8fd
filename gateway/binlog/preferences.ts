import { ServerError } from '../errors.ts';
import { HEADER } from '../protocol/constants.ts';
import { Fields } from '../protocol/packets.ts';
import { refusal } from './refusal.ts';

/**
 * The allowed range of the heartbeat period. The maximum is the longest delay of a Node.js timer.
 */
const MIN_PERIOD_MS = 10;
const MAX_PERIOD_MS = 2 ** 31 - 1;

/** The stream options that a replication client sets in user variables. */
export interface Preferences {
  readonly checksum: string;
  /** The heartbeat period, or 0 for no heartbeats. */
  readonly heartbeatMs: number;
  readonly isSemisynchronous: boolean;
}

const either = (name: string, legacy: string): string =>
  `CAST(COALESCE(@${name}, @${legacy}, '') AS BINARY)`;

/**
 * Reads the user variables in which a replication client sets its stream options. This query must
 * run in the client's own session.
 */
export const READ_PREFERENCES = `SELECT ${either('source_binlog_checksum', 'master_binlog_checksum')},
  ${either('source_heartbeat_period', 'master_heartbeat_period')},
  ${either('rpl_semi_sync_replica', 'rpl_semi_sync_slave')} LIMIT 1`;

/** The first `count` values in the first row of a result, or none if the result has no rows. */
export function valuesIn(packets: readonly Buffer[], count: number): readonly string[] {
  const columns = packets[0]?.length === 1 ? packets[0].readUInt8() : 0;
  const row = packets[columns + 2];
  if (columns < count || row === undefined || row.readUInt8() >= HEADER.eof) return [];
  const fields = new Fields(row);
  return Array.from({ length: count }, () => fields.string().toString());
}

/**
 * Parses a replication client's stream options.
 * @param packets the response to {@link READ_PREFERENCES}
 * @throws ServerError
 */
export function preferencesIn(packets: readonly Buffer[]): Preferences {
  if (packets[0]?.[0] === HEADER.error) throw new ServerError(packets[0]);
  const [checksum = '', period, semisynchronous] = valuesIn(packets, 3);
  if (checksum === '')
    throw refusal(
      'Binary log events have checksums. If the client can read them, run ' +
        'SET @source_binlog_checksum = @@global.binlog_checksum before the request',
    );
  const periodMs = Number(period) / 1e6;
  return {
    checksum: checksum.toUpperCase(),
    heartbeatMs: periodMs > 0 ? Math.min(Math.max(periodMs, MIN_PERIOD_MS), MAX_PERIOD_MS) : 0,
    isSemisynchronous: Boolean(Number(semisynchronous)),
  };
}
