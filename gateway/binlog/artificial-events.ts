import { AT, CHECKSUM, EVENT, HEADER } from '../../common/binlog/format.ts';
import { type BinlogPosition, seal } from '../../common/binlog/stream-events.ts';
import { integer, join } from '../protocol/packets.ts';

/** The header flag of a generated event, which is not stored in any binary log file. */
const ARTIFICIAL = 0x20;

function build(type: number, serverId: number, body: Buffer | string): Buffer {
  const event = join(Buffer.alloc(HEADER), body, Buffer.alloc(CHECKSUM));
  event.writeUInt8(type, AT.type);
  event.writeUInt32LE(serverId, AT.serverId);
  return event;
}

export const heartbeat = (serverId: number, { file, offset }: BinlogPosition): Buffer =>
  seal(build(EVENT.heartbeat, serverId, file), offset);

/**
 * Builds a Rotate event.
 * @param timestamp 0 for the event that begins a file, and Unix seconds for one that ends a file
 */
export function rotation(
  serverId: number,
  { file, offset }: BinlogPosition,
  timestamp: number,
): Buffer {
  const event = build(EVENT.rotate, serverId, join(integer(offset, 4), integer(0, 4), file));
  event.writeUInt32LE(timestamp, AT.timestamp);
  event.writeUInt16LE(timestamp === 0 ? ARTIFICIAL : 0, AT.flags);
  return seal(event, 0);
}
