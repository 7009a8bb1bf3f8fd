import { EVENT } from './events.ts';
import { decodeTaggedGtid } from './tagged-gtid-event.ts';

/** The first event of a transaction. Times are milliseconds since 1970. */
export interface GtidEvent {
  readonly uuid: string;
  readonly tag?: string;
  /** 0 for an anonymous transaction. */
  readonly number: number;
  /** On the server where it originated. Replicas preserve it. */
  readonly committedAt: number;
  /** On the server that wrote this event. */
  readonly loggedAt: number;
}

/** Microseconds since 1970 in seven bytes, of which the highest bit means something else. */
const millisecondsAt = (bytes: Buffer, at: number): number =>
  (bytes.readUIntLE(at, 6) + ((bytes[at + 6] ?? 0) & 0x7f) * 2 ** 48) / 1000;

const uuidOf = (bytes: Buffer): string =>
  bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

export function decodeGtidEvent(type: number, body: Buffer): GtidEvent {
  if (type === EVENT.taggedGtid) {
    const { uuid, tag, number, committedAtUs, loggedAtUs } = decodeTaggedGtid(body);
    const committedAt = committedAtUs / 1000;
    const loggedAt = loggedAtUs / 1000;
    return { uuid: uuidOf(uuid), tag, number, committedAt, loggedAt };
  }
  // A replica's binlog has its own time, followed by that of the primary.
  const hasOriginal = ((body[48] ?? 0) & 0x80) !== 0;
  return {
    uuid: uuidOf(body.subarray(1, 17)),
    number: Number(body.readBigUInt64LE(17)),
    committedAt: millisecondsAt(body, hasOriginal ? 49 : 42),
    loggedAt: millisecondsAt(body, 42),
  };
}
