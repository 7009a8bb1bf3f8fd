const PACKET_HEADER = 4;
const COMPRESSED_HEADER = 7;
const TLS_HEADER = 5;
/** The header of a client's first packet, and its capability flags. */
const LOGIN_PREFIX = 8;
const CLIENT_SSL = 1 << 11;
/** CLIENT_COMPRESS and CLIENT_ZSTD_COMPRESSION_ALGORITHM. */
const CLIENT_COMPRESSION = (1 << 5) | (1 << 26);

/** `opaque` is a connection that did not begin with a MySQL login. */
type Framing = 'login' | 'plain' | 'beforeCompression' | 'compressed' | 'tls' | 'opaque';

/**
 * Cuts a replica's bytes at the end of a MySQL packet or a TLS record. One thread on the source reads
 * the acknowledgments of all replicas, and blocks on an incomplete one. If the rest of it waited for
 * the next sync, so would every commit.
 */
export class Frames {
  #framing: Framing = 'login';
  /** The beginning of an incomplete frame. */
  #partial: Buffer = Buffer.alloc(0);
  /** How many bytes of `#partial` were already returned. The first packet is never held back. */
  #returned = 0;

  /** Returns the frames that `received` completes, and keeps the rest for the next call. */
  complete(received: Buffer): Buffer {
    const bytes = this.#partial.length === 0 ? received : Buffer.concat([this.#partial, received]);
    let end = 0;
    for (let next = this.#skip(bytes, 0); next > end; next = this.#skip(bytes, end)) end = next;
    const start = this.#returned;
    this.#partial = bytes.subarray(end);
    this.#returned = this.#framing === 'login' ? bytes.length : 0;
    return bytes.subarray(start, end + this.#returned);
  }

  /** The offset after the frame that begins at `at`, or `at` if that frame is incomplete. */
  #skip(bytes: Buffer, at: number): number {
    const end = at + this.#sizeOf(bytes, at);
    if (end > bytes.length) return at;
    if (this.#framing === 'login') this.#framing = framingAfter(bytes.subarray(at, end));
    return end;
  }

  /** The size of a frame with its header, or Infinity if the header is incomplete. */
  #sizeOf(bytes: Buffer, at: number): number {
    const available = bytes.length - at;
    if (this.#framing === 'opaque') return available;
    if (this.#framing === 'tls')
      return available < TLS_HEADER ? Infinity : TLS_HEADER + bytes.readUInt16BE(at + 3);
    if (available < PACKET_HEADER) return Infinity;
    const sequence = bytes[at + 3];
    if (this.#framing === 'login' && sequence !== 1) return available;
    // Compression begins with the first command, which restarts the sequence.
    if (this.#framing === 'beforeCompression' && sequence === 0) this.#framing = 'compressed';
    const header = this.#framing === 'compressed' ? COMPRESSED_HEADER : PACKET_HEADER;
    return header + bytes.readUIntLE(at, 3);
  }
}

function framingAfter(login: Buffer): Framing {
  if (login.length < LOGIN_PREFIX || login[3] !== 1) return 'opaque';
  const capabilities = login.readUInt32LE(PACKET_HEADER);
  if (capabilities & CLIENT_SSL) return 'tls';
  return capabilities & CLIENT_COMPRESSION ? 'beforeCompression' : 'plain';
}
