import { createReadStream, readSync } from 'node:fs';
import { pipeline } from 'node:stream';
import { crc32, createZstdDecompress } from 'node:zlib';
import { CHECKSUM, HEADER, packedAt } from './format.ts';

/* Reads events from a binary log file. Memory use does not depend on the size of an event. */

/** An event in a file. */
export interface Event {
  readonly type: number;
  /** The `server_id` of the server where the event originated. */
  readonly serverId: number;
  /** The file offset of the event's header. */
  readonly at: number;
  /** The event's size in bytes, including header and checksum. */
  readonly length: number;
  /** Reads up to `most` bytes of the event's body. The buffer is valid until the next read. */
  readonly body: (most: number) => Buffer;
}

/**
 * Reads a byte range, truncated at the end of the file. The buffer is valid until the next call.
 */
export type ReadAt = (from: number, length: number) => Buffer;

/** The maximum number of bytes that one {@link ReadAt} call returns. */
const CHUNK = 64 * 1024;

/**
 * Buffers reads: most events are under 100 bytes, and a system call costs more than parsing one.
 */
export function buffered(file: number): ReadAt {
  const buffer = Buffer.allocUnsafe(CHUNK);
  let start = 0;
  let filled = 0;
  return (from, length) => {
    if (from < start || from + length > start + filled) {
      [start, filled] = [from, readSync(file, buffer, 0, CHUNK, from)];
    }
    return buffer.subarray(from - start, Math.min(from - start + length, filled));
  };
}

export function eventAt(read: ReadAt, at: number): Event {
  const header = read(at, HEADER);
  const length = header.readUInt32LE(9);
  const body = (most: number): Buffer =>
    read(at + HEADER, Math.min(length - HEADER - CHECKSUM, most));
  return { type: header[4] ?? 0, serverId: header.readUInt32LE(5), at, length, body };
}

/** Whether an event matches its CRC32 checksum. */
export function isIntact(read: ReadAt, { at, length }: Event): boolean {
  const end = at + length - CHECKSUM;
  let sum = 0;
  for (let from = at; from < end; from += CHUNK) {
    sum = crc32(read(from, Math.min(CHUNK, end - from)), sum);
  }
  return sum === read(end, CHECKSUM).readUInt32LE();
}

/** A byte range of a file. `from` is inclusive and `to` is exclusive. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** The events of a transaction that was written with `binlog_transaction_compression`. */
export interface Payload extends Span {
  /** False if compression failed and MySQL stored the events uncompressed. */
  readonly isCompressed: boolean;
  readonly uncompressedBytes: number;
}

const FIELD = { end: 0, compression: 2, uncompressedSize: 3 } as const;
const ZSTD = 0;
/** An upper bound for the size of a payload event's header fields, in bytes. */
const FIELDS = 128;

/** Reads the type-length-value fields at the start of a Transaction_payload event. */
export function payloadOf({ at, length, body }: Omit<Event, 'serverId'>): Payload {
  const bytes = body(FIELDS);
  const fields = new Map<number, number>();
  let [type, next] = packedAt(bytes, 0);
  while (type !== FIELD.end) {
    const [size, valueAt] = packedAt(bytes, next);
    fields.set(type, packedAt(bytes, valueAt)[0]);
    [type, next] = packedAt(bytes, valueAt + size);
  }
  const from = at + HEADER + next;
  const to = at + length - CHECKSUM;
  return {
    from,
    to,
    isCompressed: fields.get(FIELD.compression) === ZSTD,
    uncompressedBytes: fields.get(FIELD.uncompressedSize) ?? to - from,
  };
}

/** An event with the start of its body. */
export interface EventHead extends Pick<Event, 'type' | 'length'> {
  readonly head: Buffer;
}

/** The number of body bytes to read from each event: enough for the names in a Table_map event. */
const HEAD = 512;

/** Streams the events in a part of a file, and decompresses them if necessary. */
export async function* eventsIn(
  path: string,
  { from, to, isCompressed = false }: Span & { readonly isCompressed?: boolean },
): AsyncGenerator<EventHead> {
  const stored = createReadStream(path, { start: from, end: to - 1 });
  // The pipeline callback can ignore errors, because they also make the loop below throw.
  const chunks: AsyncIterable<Buffer> = isCompressed
    ? pipeline(stored, createZstdDecompress(), () => undefined)
    : stored;
  let pending: Buffer = Buffer.alloc(0);
  /** The offset of the next event in `pending`. It is past the end while skipping a long event. */
  let at = 0;
  for await (const chunk of chunks) {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    while (at + HEADER <= pending.length) {
      const length = pending.readUInt32LE(at + 9);
      if (length < HEADER)
        throw new Error(`The binary log ${path} is corrupt after offset ${from}`);
      const end = at + Math.min(length, HEADER + HEAD);
      if (end > pending.length) break;
      yield { type: pending.readUInt8(at + 4), length, head: pending.subarray(at + HEADER, end) };
      at += length;
    }
    [pending, at] = [pending.subarray(at), Math.max(0, at - pending.length)];
  }
}
