import { pipeline } from 'node:stream';
import { crc32, createZstdDecompress, zstdDecompressSync } from 'node:zlib';
import { ProtocolError } from '../errors/protocol-error.ts';
import { payloadOf, type Payload } from './file-events.ts';
import { CHECKSUM, HEADER, EVENT } from './format.ts';
import { endOf, lengthOf, seal, startOf } from './stream-events.ts';

/** Payloads up to this size are decompressed in one call, because a stream would cost more. */
const SMALL_BYTES = 256 * 1024;
/** The CRC32 of any bytes that end with their own CRC32. */
const RESIDUE = 0x21_44_df_1c;

const corrupt = (): Error => new ProtocolError('A compressed transaction is corrupt');

/**
 * Yields the still-compressed bytes of a Transaction_payload event. Verifies the event's checksum
 * before yielding the last chunk. Corruption could not be detected later, because the decompressed
 * events get new checksums.
 */
async function* stored(
  chunks: AsyncIterable<Buffer>,
  { from, to }: Payload,
  hasChecksum: boolean,
): AsyncGenerator<Buffer> {
  let offset = 0;
  let sum = 0;
  let last: Buffer = Buffer.alloc(0);
  for await (const chunk of chunks) {
    if (chunk.length > 0) sum = crc32(chunk, sum);
    if (offset < to) last = chunk.subarray(Math.max(0, from - offset), to - offset);
    offset += chunk.length;
    if (offset < to) yield last;
  }
  if (hasChecksum && sum !== RESIDUE) throw corrupt();
  yield last;
}

async function* contents(input: AsyncIterable<Buffer>, payload: Payload): AsyncGenerator<Buffer> {
  if (!payload.isCompressed) yield* input;
  else if (payload.uncompressedBytes <= SMALL_BYTES)
    for await (const all of input) yield zstdDecompressSync(all);
  // The callback can ignore errors, because an error of either stream also fails the iteration.
  else yield* pipeline(input, createZstdDecompress({ chunkSize: SMALL_BYTES }), () => undefined);
}

/**
 * Unpacks a Transaction_payload event and yields the binlog events inside, because some binlog
 * clients silently skip Transaction_payload events. The inner events have no file offsets of their
 * own. The last inner event gets the payload's end offset, and the others get the payload's start
 * offset.
 * @param head the first chunk of the Transaction_payload event
 * @throws ProtocolError, or any error from reading the chunks
 */
export async function* decompressed(
  head: Buffer,
  chunks: AsyncIterable<Buffer>,
  hasChecksum = true,
): AsyncGenerator<Buffer> {
  const body = (): Buffer => head.subarray(HEADER);
  const length = lengthOf(head) + (hasChecksum ? 0 : CHECKSUM);
  const payload = payloadOf({ type: EVENT.payload, at: 0, length, body });
  const header = Buffer.alloc(HEADER + CHECKSUM);
  let event = header;
  let filled = 0;
  let left = payload.uncompressedBytes;
  for await (const chunk of contents(stored(chunks, payload, hasChecksum), payload)) {
    for (let offset = 0; offset < chunk.length;) {
      const copied = chunk.copy(event, filled, offset, offset + event.length - CHECKSUM - filled);
      offset += copied;
      filled += copied;
      if (event === header && filled === HEADER) event = allocate(header, left);
      if (filled < event.length - CHECKSUM) continue;
      left -= filled;
      yield seal(event, left === 0 ? endOf(head) : startOf(head));
      event = header;
      filled = 0;
    }
  }
  if (left !== 0) throw corrupt();
}

function allocate(header: Buffer, maxLength: number): Buffer<ArrayBuffer> {
  if (lengthOf(header) < HEADER || lengthOf(header) > maxLength) throw corrupt();
  const event = Buffer.allocUnsafe(lengthOf(header) + CHECKSUM);
  header.copy(event);
  return event;
}
