/* Conventions shared by the operator, restores and servers/mysql/rewind.sh. */

/** The process that supervises mysqld kills it when this file appears in the data directory. */
export const KILL_REQUEST_FILE = 'kill.requested';

/**
 * The 25 digits of a `server_uuid` that identify a member's data. A rewind changes only the other
 * seven, whereas a re-seed changes all.
 * @param serverUuid with or without dashes
 */
export function lineageOf(serverUuid: string): string {
  const digits = serverUuid.replaceAll('-', '').toLowerCase();
  return digits.slice(0, 8) + digits.slice(15);
}

/** Whether two UUIDs are equal, or belong to the same data before and after rewinds. */
export const isSameLineage = (one: string, other: string): boolean =>
  one === other || lineageOf(one) === lineageOf(other);

/**
 * SOURCE_USER of the epoch channel for a member that counts toward the quorum: its server_uuid,
 * without dashes to fit the column's 32 characters.
 */
export const promiserOf = (serverUuid: string): string =>
  serverUuid.replaceAll('-', '').toLowerCase();
