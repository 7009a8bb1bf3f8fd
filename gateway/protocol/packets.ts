import { ProtocolError } from '../errors.ts';
import { COM, HEADER, MAX_PAYLOAD } from './constants.ts';

/** Reads the fields of a payload in order. Every method throws ProtocolError past its end. */
export class Fields {
  readonly #bytes: Buffer;
  offset: number;

  constructor(bytes: Buffer, offset = 0) {
    this.#bytes = bytes;
    this.offset = offset;
  }

  get isAtEnd(): boolean {
    return this.offset >= this.#bytes.length;
  }

  bytes(length: number): Buffer {
    return this.#bytes.subarray(this.#advance(length), this.offset);
  }

  /** @param length 1 to 4 bytes */
  integer(length: number): number {
    return this.#bytes.readUIntLE(this.#advance(length), length);
  }

  skip(length: number): void {
    this.#advance(length);
  }

  /** Whether these bytes come next. */
  startsWith(prefix: Buffer): boolean {
    for (let index = 0; index < prefix.length; index += 1)
      if (this.#bytes[this.offset + index] !== prefix[index]) return false;
    return true;
  }

  /** A length-encoded integer that counts bytes or columns. */
  length(): number {
    const first = this.#bytes[this.offset] ?? 0xff;
    if (first >= 0xfb) return Number(this.bigInteger());
    this.offset += 1;
    return first;
  }

  /** A length-encoded integer. */
  bigInteger(): bigint {
    const first = this.integer(1);
    if (first === 0) return 0n;
    if (first === 0xfe) return this.bytes(8).readBigUInt64LE();
    if (first === 0xfb || first === 0xff) throw new ProtocolError('An integer is malformed');
    return BigInt(first < 0xfb ? first : this.integer(first - 0xfa));
  }

  /** A length-encoded string. */
  string(): Buffer {
    return this.bytes(this.length());
  }

  /** A string that ends with NUL, or with the payload. */
  terminated(): Buffer {
    const end = this.#bytes.indexOf(0, this.offset);
    const text = this.bytes(Math.max(0, (end < 0 ? this.#bytes.length : end) - this.offset));
    if (end >= 0) this.offset += 1;
    return text;
  }

  #advance(length: number): number {
    if (this.offset + length > this.#bytes.length) throw new ProtocolError('A packet is truncated');
    this.offset += length;
    return this.offset - length;
  }
}

export const join = (...parts: readonly (Buffer | string | readonly number[])[]): Buffer =>
  Buffer.concat(parts.map((part) => (Buffer.isBuffer(part) ? part : Buffer.from(part as string))));

/** A little-endian integer of a fixed length. */
export function integer(value: number, length: number): Buffer {
  const bytes = Buffer.alloc(length);
  bytes.writeUIntLE(value, 0, length);
  return bytes;
}

export const queryPacket = (sql: string): Buffer => join([COM.query], sql);

export const okPacket = (status: number): Buffer =>
  Buffer.of(HEADER.ok, 0, 0, status, status >> 8, 0, 0);

export function eofPacket(status: number, warnings = 0): Buffer {
  const packet = Buffer.allocUnsafe(5);
  packet[0] = HEADER.eof;
  packet.writeUInt16LE(warnings, 1);
  packet.writeUInt16LE(status, 3);
  return packet;
}

export const errorPacket = (errno: number, sqlState: string, message: string): Buffer =>
  join([HEADER.error], integer(errno, 2), `#${sqlState}${message}`);

/**
 * Puts a header before each payload.
 * @param payloads each at most {@link MAX_PAYLOAD} bytes
 * @param sequence the sequence ID of the first
 */
export function frame(payloads: readonly Buffer[], sequence: number): Buffer {
  let length = 0;
  for (const payload of payloads) length += 4 + payload.length;
  const bytes = Buffer.allocUnsafe(length);
  let offset = 0;
  let id = sequence;
  for (const payload of payloads) {
    bytes.writeUIntLE(payload.length, offset, 3);
    bytes[offset + 3] = id++;
    bytes.set(payload, offset + 4);
    offset += 4 + payload.length;
  }
  return bytes;
}

/** Frames a command of any length. */
export function frameCommand(command: Buffer): Buffer {
  assertNotFreed(command);
  if (command.length < MAX_PAYLOAD) return frame([command], 0);
  const payloads: Buffer[] = [];
  for (let offset = 0; offset <= command.length; offset += MAX_PAYLOAD)
    payloads.push(command.subarray(offset, offset + MAX_PAYLOAD));
  return frame(payloads, 0);
}

/**
 * Frames a command of any length in pieces, each of which overwrites the previous one in `scratch`.
 * @throws Error if the command's memory has been freed
 */
export function* framedPieces(command: Buffer, scratch: Buffer): Generator<Buffer> {
  const { length } = command;
  for (let start = 0; start <= length; start += MAX_PAYLOAD) {
    const end = Math.min(start + MAX_PAYLOAD, length);
    scratch.writeUIntLE(end - start, 0, 3);
    scratch[3] = start / MAX_PAYLOAD;
    for (let offset = start, header = 4; header > 0 || offset < end; header = 0) {
      assertNotFreed(command);
      const copied = command.copy(scratch, header, offset, end);
      offset += copied;
      yield scratch.subarray(0, header + copied);
    }
  }
}

function assertNotFreed(command: Buffer): void {
  if (command.length === 0 && (command.buffer as ArrayBuffer).detached)
    throw new Error('A large command was used after its memory was freed');
}
