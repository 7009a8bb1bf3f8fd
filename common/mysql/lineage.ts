/* common/servers/mysql/rewind.sh follows the same convention when it changes a `server_uuid`. */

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
