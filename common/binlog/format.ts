/* The layout of binary log events. The simulation also loads this module in a browser. */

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
