import { uuidOf } from '../../common/binlog/gtid-event.ts';
import type { BinlogPosition } from '../../common/binlog/stream-events.ts';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { EMPTY_GTID_SET, union, type GtidSet, type Interval } from '../../common/gtid/set.ts';
import { Fields } from '../protocol/packets.ts';

export const REPLICATION = { dump: 18, registerReplica: 21, dumpGtid: 30 } as const;

/**
 * The flag that makes a binary log dump stop at the end of the log, instead of waiting for new
 * events.
 */
export const NON_BLOCKING = 1;

/** A client's binary log dump request. The file name may be empty. */
export interface Request extends BinlogPosition {
  readonly isBlocking: boolean;
  /** The transactions that the client already has. Absent if the client does not use GTIDs. */
  readonly gtids?: GtidSet;
}

const long = (fields: Fields): number => Number(fields.bytes(8).readBigUInt64LE());

function readIntervals(fields: Fields): readonly Interval[] {
  const intervals: Interval[] = [];
  for (let left = long(fields); left > 0; left -= 1) {
    const first = long(fields);
    const end = long(fields);
    if (first < 1 || end <= first || !Number.isSafeInteger(end))
      throw new ProtocolError('A GTID interval is malformed');
    intervals.push({ first, last: end - 1 });
  }
  return intervals;
}

/**
 * Decodes MySQL's binary encoding of a GTID set, with or without tags.
 * @throws ProtocolError
 */
export function decodeGtidSet(bytes: Buffer): GtidSet {
  if (bytes.length === 0) return EMPTY_GTID_SET;
  const fields = new Fields(bytes);
  const header = fields.bytes(8);
  const format = header.readUInt8(7);
  if (format > 1) throw new ProtocolError('A GTID set has an unknown format');
  const set = new Map<string, readonly Interval[]>();
  for (let left = header.readUIntLE(format, 6); left > 0; left -= 1) {
    const uuid = uuidOf(fields.bytes(16));
    const tag = format === 0 ? '' : fields.bytes(fields.integer(1) >> 1).toString('latin1');
    if (!/^([a-z_]\w{0,31})?$/i.test(tag)) throw new ProtocolError('A GTID tag is malformed');
    const key = tag === '' ? uuid : `${uuid}:${tag.toLowerCase()}`;
    const intervals = readIntervals(fields);
    if (intervals.length > 0) set.set(key, [...(set.get(key) ?? []), ...intervals]);
  }
  return union(set);
}

function readIsBlocking(fields: Fields): boolean {
  const flags = fields.integer(2);
  const serverId = fields.integer(4);
  return (flags & NON_BLOCKING) === 0 && serverId !== 0;
}

/** Reads COM_BINLOG_DUMP or COM_BINLOG_DUMP_GTID. @throws ProtocolError */
export function parseRequest(packet: Buffer): Request {
  const fields = new Fields(packet, 1);
  if (packet[0] === REPLICATION.dump) {
    const offset = fields.integer(4);
    return { offset, isBlocking: readIsBlocking(fields), file: fields.terminated().toString() };
  }
  const isBlocking = readIsBlocking(fields);
  const file = new Fields(fields.bytes(fields.integer(4))).terminated().toString();
  const offset = long(fields);
  return { isBlocking, file, offset, gtids: decodeGtidSet(fields.bytes(fields.integer(4))) };
}
