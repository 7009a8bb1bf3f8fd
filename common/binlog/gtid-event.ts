import { EVENT } from './format.ts';
import { decodeTaggedGtid } from './tagged-gtid-event.ts';

/** The first event of a transaction. Times are milliseconds since 1970. */
export interface GtidEvent {
  readonly uuid: string;
  readonly tag?: string;
  /** 0 for an anonymous transaction. */
  readonly number: number;
  /** The commit time on the originating server, which replicas preserve. */
  readonly committedAt: number;
  /** The commit time on the server that wrote this event. */
  readonly loggedAt: number;
}

/** Reads a 7-byte Unix timestamp in microseconds, ignoring the flag in its highest bit. */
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
  // In a replica's binlog, the local commit time is followed by the primary's commit time.
  const hasOriginal = ((body[48] ?? 0) & 0x80) !== 0;
  return {
    uuid: uuidOf(body.subarray(1, 17)),
    number: Number(body.readBigUInt64LE(17)),
    committedAt: millisecondsAt(body, hasOriginal ? 49 : 42),
    loggedAt: millisecondsAt(body, 42),
  };
}
