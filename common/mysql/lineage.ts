/* Conventions shared by the operator, restores and servers/mysql/rewind.sh. */

/** The process that supervises mysqld kills it when this file appears in the data directory. */
export const KILL_REQUEST_FILE = 'kill.requested';

/**
 * Returns the 25 digits of a `server_uuid` that identify a member's copy of the data. They survive
 * a rewind (rolling back a failed primary's unacknowledged transactions), but change when the
 * member is cloned again.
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
 * Formats a `server_uuid` without dashes, to fit the 32 characters of SOURCE_USER. A member that
 * counts toward the failover quorum stores its UUID there, in the unused replication channel
 * `epoch`.
 */
export const promiserOf = (serverUuid: string): string =>
  serverUuid.replaceAll('-', '').toLowerCase();
