/* Conventions shared by the operator, restores and servers/mysql/rewind.sh. */

/** When this file appears in the data directory, the supervising process kills mysqld. */
export const KILL_REQUEST_FILE = 'kill.requested';

/**
 * Returns the 25 hex digits of a `server_uuid` that identify a member's copy of the data. These
 * digits change when the member's data is replaced by a clone. They stay the same in a rewind,
 * which only drops a failed primary's unacknowledged transactions.
 * @param serverUuid with or without dashes
 */
export function lineageOf(serverUuid: string): string {
  const digits = serverUuid.replaceAll('-', '').toLowerCase();
  return digits.slice(0, 8) + digits.slice(15);
}

/** Whether two server UUIDs identify the same copy of the data. See {@link lineageOf}. */
export const isSameLineage = (one: string, other: string): boolean =>
  one === other || lineageOf(one) === lineageOf(other);

/**
 * Removes the dashes from a `server_uuid`, so that it fits the 32 characters of SOURCE_USER. A
 * member records that it counts toward the failover quorum by storing its UUID as the SOURCE_USER
 * of `epoch`, an otherwise unused replication channel.
 */
export const promiserOf = (serverUuid: string): string =>
  serverUuid.replaceAll('-', '').toLowerCase();
