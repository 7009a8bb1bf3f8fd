import { AT, EVENT } from '../../../common/binlog/format.ts';
import { bodyOf, endOf, typeOf } from '../../../common/binlog/stream-events.ts';
import { Broken } from '../errors.ts';
import type { FilePosition } from '../position.ts';
import { isHeartbeat } from './dump.ts';

/**
 * Advances a file position past an event.
 * @throws Broken if the binary log was reset
 */
export function positionAfter(position: FilePosition, event: Buffer): FilePosition {
  const { kind, uuid, file, offset, existedAt = Infinity } = position;
  if (typeOf(event) === EVENT.rotate) {
    const next = bodyOf(event).toString('utf8', 8);
    return next === file
      ? position
      : { kind, uuid, file: next, offset: bodyOf(event).readUInt32LE() };
  }
  if (typeOf(event) === EVENT.formatDescription) {
    const createdAt = event.readUInt32LE(AT.timestamp);
    if (createdAt > existedAt)
      throw new Broken(`The binary log of the source was reset: ${file} is now another file.`);
    return { ...position, existedAt: createdAt };
  }
  // A binlog event's header has only the lower 32 bits of the event's end offset. To support files
  // over 4 GiB, compute the distance from the current offset modulo 2^32, and advance by that
  // distance.
  return isHeartbeat(event)
    ? position
    : { ...position, offset: offset + ((endOf(event) - offset) >>> 0) };
}
