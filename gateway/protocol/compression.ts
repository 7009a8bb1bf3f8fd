import { pipeline, Readable, type Transform } from 'node:stream';
import * as zlib from 'node:zlib';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { ConnectionLost } from '../errors.ts';
import { CAPABILITY } from './constants.ts';

/*
 * The compressed protocol splits the packet stream into frames, regardless of packet boundaries. A
 * frame's header has three fields: the frame's length, a sequence ID separate from those of the
 * packets, and the inflated length (0 for an uncompressed frame).
 */

const HEADER_BYTES = 7;
/** The maximum number of bytes inflated or deflated in one step. A client's frame can be 16 MiB. */
export const FRAME_BYTES = 64 * 1024;
const MIN_COMPRESSED_BYTES = 50;

export interface Algorithm {
  readonly deflate: (bytes: Buffer) => Buffer;
  readonly inflate: (bytes: Buffer, maxOutputLength: number) => Buffer;
  readonly inflater: () => Transform & zlib.Zlib;
}

/**
 * The fastest compression level. The level that a client requests is ignored, because all sessions
 * share one thread, and slow compression would delay them all.
 */
const LEVEL = 1;
/** Limits the zstd window to 16 MiB, the maximum size of a frame. */
const ZSTD_WINDOW = { [zlib.constants.ZSTD_d_windowLogMax]: 24 };
const ZSTD_LEVEL = { [zlib.constants.ZSTD_c_compressionLevel]: LEVEL };

const ZLIB: Algorithm = {
  deflate: (bytes) => zlib.deflateSync(bytes, { level: LEVEL }),
  inflate: (bytes, maxOutputLength) => zlib.inflateSync(bytes, { maxOutputLength }),
  inflater: () => zlib.createInflate({ chunkSize: FRAME_BYTES }),
};

const ZSTD: Algorithm = {
  deflate: (bytes) => zlib.zstdCompressSync(bytes, { params: ZSTD_LEVEL }),
  inflate: (bytes, maxOutputLength) =>
    zlib.zstdDecompressSync(bytes, { maxOutputLength, params: ZSTD_WINDOW }),
  inflater: () => zlib.createZstdDecompress({ chunkSize: FRAME_BYTES, params: ZSTD_WINDOW }),
};

/** Like MySQL, prefers zlib if a client offers both algorithms. */
export function algorithmOf(capabilities: number): Algorithm | undefined {
  if (capabilities & CAPABILITY.zlib) return ZLIB;
  return capabilities & CAPABILITY.zstd ? ZSTD : undefined;
}

/** The bytes of a connection. Reading throws ConnectionLost. */
export interface ByteSource {
  readonly hasUnread: boolean;
  readBytes(length: number): Promise<Buffer>;
  streamBytes(length: number): AsyncGenerator<Buffer>;
}

const malformed = (cause?: unknown): ProtocolError =>
  new ProtocolError('A compressed packet is malformed', { cause });

/**
 * Reads and writes the compressed frames of one connection. A frame is decompressed only when the
 * caller reads it, which limits memory use. Reading ahead would also break pipelining: the next
 * command's frame would change `sequence` while the previous response is still being sent.
 */
export class Compression {
  /** The sequence ID of the last frame in either direction. */
  sequence = -1;
  readonly #algorithm: Algorithm;
  readonly #source: ByteSource;
  readonly #pieces = this.#readFrames();
  #isInFrame = false;
  #hasReceived = false;

  constructor(algorithm: Algorithm, source: ByteSource) {
    this.#algorithm = algorithm;
    this.#source = source;
  }

  get hasUnread(): boolean {
    return this.#isInFrame || this.#source.hasUnread;
  }

  /**
   * Whether the most recent frame was incoming rather than outgoing. If so, the sequence IDs of the
   * next outgoing packets continue from that frame's sequence ID.
   */
  get hasReceived(): boolean {
    return this.#hasReceived;
  }

  /** The next inflated bytes. @throws ConnectionLost, ProtocolError */
  async read(): Promise<Buffer> {
    const next = await this.#pieces.next();
    if (next.done === true) throw new ConnectionLost();
    return next.value;
  }

  /** Splits bytes into frames, and deflates each frame only when the caller requests it. */
  *frames(bytes: Buffer): Generator<Buffer> {
    for (let offset = 0; offset < bytes.length; offset += FRAME_BYTES) {
      const plain = bytes.subarray(offset, offset + FRAME_BYTES);
      const deflated = plain.length < MIN_COMPRESSED_BYTES ? plain : this.#algorithm.deflate(plain);
      const body = deflated.length < plain.length ? deflated : plain;
      const frame = Buffer.allocUnsafe(HEADER_BYTES + body.length);
      this.sequence = (this.sequence + 1) & 0xff;
      this.#hasReceived = false;
      frame.writeUIntLE(body.length, 0, 3);
      frame[3] = this.sequence;
      frame.writeUIntLE(body === plain ? 0 : plain.length, 4, 3);
      frame.set(body, HEADER_BYTES);
      yield frame;
    }
  }

  async *#readFrames(): AsyncGenerator<Buffer> {
    for (;;) {
      const header = await this.#source.readBytes(HEADER_BYTES);
      const length = header.readUIntLE(0, 3);
      const inflatedLength = header.readUIntLE(4, 3);
      this.sequence = header[3] ?? 0;
      this.#hasReceived = true;
      let missing = inflatedLength === 0 ? length : inflatedLength;
      let last: Buffer | undefined;
      this.#isInFrame = true;
      for await (const piece of this.#readBody(length, inflatedLength)) {
        missing -= piece.length;
        if (missing < 0) throw malformed();
        // Hold back the last piece, so that a command is complete only after the frame's checksum
        // is verified.
        if (missing === 0) last = piece;
        else yield piece;
      }
      if (missing > 0) throw malformed();
      this.#isInFrame = false;
      if (last !== undefined) yield last;
    }
  }

  async *#readBody(length: number, inflatedLength: number): AsyncGenerator<Buffer> {
    const source = this.#source;
    try {
      if (inflatedLength === 0) yield* source.streamBytes(length);
      else if (Math.max(length, inflatedLength) <= FRAME_BYTES)
        // Copy the result. Otherwise, a command kept in the replay log would keep zlib's larger
        // buffer in memory.
        yield Buffer.from(this.#algorithm.inflate(await source.readBytes(length), inflatedLength));
      else {
        const inflater = this.#algorithm.inflater();
        const body = Readable.from(source.streamBytes(length), { objectMode: false });
        yield* pipeline(body, inflater, () => undefined) as AsyncIterable<Buffer>;
        if (inflater.bytesWritten !== length) throw malformed();
      }
    } catch (error) {
      throw error instanceof ConnectionLost ? error : malformed(error);
    }
  }
}
