import { EVENT, integerAt, packedAt } from './format.ts';
import { decodeTaggedGtid } from './tagged-gtid-event.ts';

/** The first event of a transaction. Times are milliseconds since 1970. */
export interface GtidEvent {
  readonly uuid: string;
  readonly tag?: string;
  /** The transaction number of the GTID, or 0 for an anonymous transaction. */
  readonly number: number;
  /** The commit time on the originating server, which replicas preserve. */
  readonly committedAt: number;
  /** The commit time on the server that wrote this event. */
  readonly loggedAt: number;
  /** The total size of the transaction's events, in bytes. */
  readonly length: number;
}

export type Gtid = Pick<GtidEvent, 'uuid' | 'tag' | 'number'>;

/** Returns the key under which a GTID set lists a transaction: `uuid` or `uuid:tag`. */
export const keyOf = ({ uuid, tag }: Gtid): string => (tag === undefined ? uuid : `${uuid}:${tag}`);

/** Formats a transaction's GTID. */
export const gtidOf = (gtid: Gtid): string => `${keyOf(gtid)}:${gtid.number}`;

/** Field offsets in the body of a GTID event without a tag. */
const FIELD = { uuid: 1, number: 17, loggedAt: 42 } as const;
const TIME_BYTES = 7;
const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

/** Reads a 7-byte Unix timestamp in microseconds, ignoring the flag in its highest bit. */
const millisecondsAt = (bytes: Uint8Array, at: number): number =>
  (integerAt(bytes, at, 6) + (integerAt(bytes, at + 6, 1) & 0x7f) * 2 ** 48) / 1000;

export const uuidOf = (bytes: Uint8Array): string =>
  bytes
    .reduce((text, byte) => text + (HEX[byte] ?? ''), '')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

/**
 * Whether binlog events of this type carry the GTID that begins a transaction. False for anonymous
 * GTID events.
 */
export const hasGtid = (type: number): boolean => type === EVENT.gtid || type === EVENT.taggedGtid;

/** @throws Error if the body is incomplete */
export function decodeGtidEvent(type: number, body: Uint8Array): GtidEvent {
  if (type === EVENT.taggedGtid) {
    const { uuid, tag, number, committedAtUs, loggedAtUs, length } = decodeTaggedGtid(body);
    const committedAt = committedAtUs / 1000;
    const loggedAt = loggedAtUs / 1000;
    return { uuid: uuidOf(uuid), tag, number, committedAt, loggedAt, length };
  }
  // In a replica's binlog, the local commit time is followed by the primary's commit time.
  const hasOriginal = (integerAt(body, FIELD.loggedAt + TIME_BYTES - 1, 1) & 0x80) !== 0;
  const original = FIELD.loggedAt + (hasOriginal ? TIME_BYTES : 0);
  return {
    uuid: uuidOf(body.subarray(FIELD.uuid, FIELD.number)),
    number: integerAt(body, FIELD.number, 8),
    committedAt: millisecondsAt(body, original),
    loggedAt: millisecondsAt(body, FIELD.loggedAt),
    length: packedAt(body, original + TIME_BYTES)[0],
  };
}
