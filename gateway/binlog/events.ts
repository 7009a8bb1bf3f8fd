import { crc32 } from 'node:zlib';
import { CHECKSUM, EVENT, HEADER } from '../../common/binlog/events.ts';
import type { Transaction } from '../../common/binlog/reader.ts';
import { decodeTaggedGtid } from '../../common/binlog/tagged-gtid-event.ts';
import { integer, join } from '../protocol/packets.ts';

/* An event is a buffer with its header, its body and its checksum. */

export const TYPE = { ...EVENT, stop: 3, incident: 26, write: 30, previousGtids: 35 } as const;

/** Offsets in the header. */
export const AT = { timestamp: 0, type: 4, serverId: 5, length: 9, end: 13, flags: 17 } as const;

/** The header flag of a generated event, which is not stored in any binary log file. */
const ARTIFICIAL = 0x20;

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
  if (typeOf(event) === TYPE.taggedGtid) {
    const { uuid, tag, number } = decodeTaggedGtid(bodyOf(event));
    return { uuid: uuidOf(uuid), tag, number };
  }
  if (typeOf(event) !== TYPE.gtid) return undefined;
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

function build(type: number, serverId: number, body: Buffer | string): Buffer {
  const event = join(Buffer.alloc(HEADER), body, Buffer.alloc(CHECKSUM));
  event.writeUInt8(type, AT.type);
  event.writeUInt32LE(serverId, AT.serverId);
  return event;
}

export const heartbeat = (serverId: number, { file, offset }: BinlogPosition): Buffer =>
  seal(build(TYPE.heartbeat, serverId, file), offset);

/** @param timestamp 0 for the event that begins a file, and seconds for one that ends a file */
export function rotation(
  serverId: number,
  { file, offset }: BinlogPosition,
  timestamp: number,
): Buffer {
  const event = build(TYPE.rotate, serverId, join(integer(offset, 4), integer(0, 4), file));
  event.writeUInt32LE(timestamp, AT.timestamp);
  event.writeUInt16LE(timestamp === 0 ? ARTIFICIAL : 0, AT.flags);
  return seal(event, 0);
}
