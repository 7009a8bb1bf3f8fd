import { crc32 } from 'node:zlib';
import { CHECKSUM, HEADER, AT } from './format.ts';
import { decodeGtidEvent, type GtidEvent, hasGtid } from './gtid-event.ts';

/*
 * Helpers for binlog events from a replication stream. Each event is a buffer with header, body and
 * checksum.
 */

/** A position in one member's binary logs. */
export interface BinlogPosition {
  readonly file: string;
  readonly offset: number;
}

export const typeOf = (event: Buffer): number => event.readUInt8(AT.type);
export const lengthOf = (event: Buffer): number => event.readUInt32LE(AT.length);
export const bodyOf = (event: Buffer): Buffer => event.subarray(HEADER, -CHECKSUM);
/** The offset of the next event in the file. */
export const endOf = (event: Buffer): number => event.readUInt32LE(AT.end);
export const startOf = (event: Buffer): number => (endOf(event) - lengthOf(event)) >>> 0;

/** The GTID in a transaction's first event, or undefined for any other event. */
export const gtidIn = (event: Buffer): GtidEvent | undefined =>
  hasGtid(typeOf(event)) ? decodeGtidEvent(typeOf(event), bodyOf(event)) : undefined;

/** Writes the length, the end offset and the checksum into an event that is new or has changed. */
export function seal(event: Buffer, end: number): Buffer {
  event.writeUInt32LE(event.length, AT.length);
  event.writeUInt32LE(end, AT.end);
  event.writeUInt32LE(crc32(event.subarray(0, -CHECKSUM)), event.length - CHECKSUM);
  return event;
}
