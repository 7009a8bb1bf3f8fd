/* The layout of binary log events. */

/** The sizes in bytes of the file's magic number, an event header and an event checksum. */
export const MAGIC = 4;
export const HEADER = 19;
export const CHECKSUM = 4;

/** The event types that are used here. */
export const EVENT = {
  query: 2,
  stop: 3,
  rotate: 4,
  formatDescription: 15,
  xid: 16,
  tableMap: 19,
  incident: 26,
  heartbeat: 27,
  write: 30,
  update: 31,
  delete: 32,
  gtid: 33,
  anonymousGtid: 34,
  previousGtids: 35,
  xaPrepare: 38,
  partialUpdate: 39,
  payload: 40,
  heartbeatV2: 41,
  taggedGtid: 42,
} as const;

/** Offsets in the header. */
export const AT = { timestamp: 0, type: 4, serverId: 5, length: 9, end: 13, flags: 17 } as const;

/**
 * Reads an unsigned little-endian integer.
 * @throws RangeError if the buffer is too short
 */
export function integerAt(bytes: Uint8Array, at: number, length: number): number {
  if (at + length > bytes.length) throw new RangeError('The binary log event is incomplete');
  let value = 0;
  for (let index = at + length - 1; index >= at; index -= 1)
    value = value * 256 + (bytes[index] ?? 0);
  return value;
}

/** The width in bytes of a length-encoded integer, by its prefix byte. */
const ENCODED_BYTES: Readonly<Record<number, number>> = { 252: 2, 253: 3, 254: 8 };

/** Reads a length-encoded integer, and returns it with the offset that follows it. */
export function packedAt(bytes: Uint8Array, at: number): readonly [value: number, next: number] {
  const prefix = integerAt(bytes, at, 1);
  const width = ENCODED_BYTES[prefix];
  return width === undefined ? [prefix, at + 1] : [integerAt(bytes, at + 1, width), at + 1 + width];
}
