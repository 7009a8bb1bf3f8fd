import type { GtidSet, Interval } from '../gtid/set.ts';

/* Encodes the commands with which a replica requests the transactions that it lacks. */

const COM_BINLOG_DUMP = 0x12;
const COM_BINLOG_DUMP_GTID = 0x1e;
/** The format code of an encoded GTID set that contains tags. */
const TAGGED_FORMAT = 1;
/** The offset of a binary log's first event. */
const FIRST_POSITION = 4;

function littleEndian(value: number, bytes: number): Buffer {
  const buffer = Buffer.allocUnsafe(8);
  buffer.writeBigUInt64LE(BigInt(value));
  return buffer.subarray(0, bytes);
}

function encodeEntry(
  [key, intervals]: readonly [string, readonly Interval[]],
  hasTags: boolean,
): Buffer {
  const [uuid = '', tag = ''] = key.split(':');
  return Buffer.concat([
    Buffer.from(uuid.replaceAll('-', ''), 'hex'),
    // The tag's length is a variable-length integer. Its one-byte form is the value shifted left by
    // one bit, hence the factor of 2.
    ...(hasTags ? [littleEndian(tag.length * 2, 1), Buffer.from(tag)] : []),
    littleEndian(intervals.length, 8),
    ...intervals.flatMap(({ first, last }) => [littleEndian(first, 8), littleEndian(last + 1, 8)]),
  ]);
}

/**
 * Encodes a GTID set. Uses the format for tagged GTIDs only if the set has tags, because MySQL 8.0
 * does not support that format.
 */
function encodeSet(set: GtidSet): Buffer {
  const hasTags = set.keys().some((key) => key.includes(':'));
  const format = littleEndian(TAGGED_FORMAT, 1);
  const size = hasTags ? [format, littleEndian(set.size, 6), format] : [littleEndian(set.size, 8)];
  return Buffer.concat([...size, ...set.entries().map((entry) => encodeEntry(entry, hasTags))]);
}

/** Encodes COM_BINLOG_DUMP, for a source without GTIDs. */
export function fileDumpRequest(serverId: number, file: string, offset: number): Buffer {
  const flags = 0;
  return Buffer.concat([
    littleEndian(COM_BINLOG_DUMP, 1),
    littleEndian(offset, 4),
    littleEndian(flags, 2),
    littleEndian(serverId, 4),
    Buffer.from(file),
  ]);
}

/**
 * Encodes COM_BINLOG_DUMP_GTID. The file name is left empty on purpose, which makes the source
 * return an error if a required transaction has been purged.
 */
export function dumpRequest(serverId: number, without: GtidSet): Buffer {
  const set = encodeSet(without);
  const flags = 0;
  const nameLength = 0;
  return Buffer.concat([
    littleEndian(COM_BINLOG_DUMP_GTID, 1),
    littleEndian(flags, 2),
    littleEndian(serverId, 4),
    littleEndian(nameLength, 4),
    littleEndian(FIRST_POSITION, 8),
    littleEndian(set.length, 4),
    set,
  ]);
}
