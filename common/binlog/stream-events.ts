import { crc32 } from 'node:zlib';
import { CHECKSUM, HEADER, AT, EVENT } from './format.ts';
import type { Transaction } from './reader.ts';
import { decodeTaggedGtid } from './tagged-gtid-event.ts';

/* An event is a buffer with its header, its body and its checksum. */

/** A position in one member's binary logs. */
export interface BinlogPosition {
  readonly file: string;
  readonly offset: number;
}

export type Gtid = Pick<Transaction, 'uuid' | 'tag' | 'number'>;

export const typeOf = (event: Buffer): number => event.readUInt8(AT.type);
export const lengthOf = (event: Buffer): number => event.readUInt32LE(AT.length);
export const bodyOf = (event: Buffer): Buffer => event.subarray(HEADER, -CHECKSUM);
/** The offset of the next event in the file. */
export const endOf = (event: Buffer): number => event.readUInt32LE(AT.end);
export const startOf = (event: Buffer): number => (endOf(event) - lengthOf(event)) >>> 0;

export const uuidOf = (bytes: Buffer): string =>
  bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

/** The GTID in a transaction's first event, or undefined for any other event. */
export function gtidIn(event: Buffer): Gtid | undefined {
  if (typeOf(event) === EVENT.taggedGtid) {
    const { uuid, tag, number } = decodeTaggedGtid(bodyOf(event));
    return { uuid: uuidOf(uuid), tag, number };
  }
  if (typeOf(event) !== EVENT.gtid) return undefined;
  const body = bodyOf(event);
  return { uuid: uuidOf(body.subarray(1, 17)), number: Number(body.readBigUInt64LE(17)) };
}

/** The text of a Query event, which follows the status variables and the database. */
export function statementIn(event: Buffer): Buffer {
  const body = bodyOf(event);
  return body.subarray(13 + body.readUInt16LE(11) + body.readUInt8(8) + 1);
}

/** Writes the length, the end offset and the checksum into an event that is new or has changed. */
export function seal(event: Buffer, end: number): Buffer {
  event.writeUInt32LE(event.length, AT.length);
  event.writeUInt32LE(end, AT.end);
  event.writeUInt32LE(crc32(event.subarray(0, -CHECKSUM)), event.length - CHECKSUM);
  return event;
}
