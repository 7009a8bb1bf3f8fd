import { constants, zstdDecompressSync } from 'node:zlib';
import { HEADER } from './format.ts';

/*
 * Decompresses the first binlog events inside a Transaction_payload event, given only the beginning
 * of the payload.
 */

const ZSTD_MAGIC = 0xfd_2f_b5_28;

/**
 * The first block of a zstd frame. It is the smallest decodable unit and yields at most 128 KiB.
 */
export interface FirstBlock {
  /** Offsets in the event: `from` is the start of the frame, and `to` is the end of the block. */
  readonly from: number;
  readonly to: number;
}

/**
 * Locates the first zstd block in a Transaction_payload event.
 * @throws Error if the payload is not a zstd frame (RFC 8878), or its headers are incomplete
 */
export function firstBlockOf(event: Uint8Array): FirstBlock {
  const bytes = Buffer.from(event);
  let from = HEADER;
  // Skip the type-length-value fields, which end with type 0.
  while (bytes.readUInt8(from) !== 0) from += 2 + bytes.readUInt8(from + 1);
  from += 1;
  if (bytes.readUInt32LE(from) !== ZSTD_MAGIC) throw new Error('The payload is not compressed');
  const descriptor = bytes.readUInt8(from + 4);
  const sizeFlag = descriptor >> 6;
  const isSingleSegment = (descriptor >> 5) & 1;
  const sizeBytes = sizeFlag === 0 ? isSingleSegment : 2 ** sizeFlag;
  const block = from + 5 + (1 - isSingleSegment) + sizeBytes;
  return { from, to: block + 3 + (bytes.readUIntLE(block, 3) >> 3) };
}

/**
 * Decompresses the first zstd block of a Transaction_payload event.
 * @throws Error if the block is corrupt
 */
export function decompress(event: Uint8Array, { from, to }: FirstBlock): Uint8Array {
  return zstdDecompressSync(event.subarray(from, to), { finishFlush: constants.ZSTD_e_flush });
}
