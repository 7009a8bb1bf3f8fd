import { Buffer } from 'node:buffer';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { COM, HEADER, MAX_PAYLOAD } from './constants.ts';

/**
 * Reads the fields of a payload in order. Reading past the end of the payload throws ProtocolError.
 */
export class Fields {
  readonly #bytes: Buffer;
  readonly #end: number;
  offset: number;

  constructor(bytes: Buffer, offset = 0, end = bytes.length) {
    this.#end = end;
    this.#bytes = bytes;
    this.offset = offset;
  }

  get isAtEnd(): boolean {
    return this.offset >= this.#end;
  }

  bytes(length: number): Buffer {
    return this.#bytes.subarray(this.#advance(length), this.offset);
  }

  /**
   * Reads a little-endian unsigned integer.
   * @param length the integer's size, from 1 to 4 bytes
   */
  integer(length: number): number {
    const start = this.#advance(length);
    let value = 0;
    for (let at = start + length - 1; at >= start; at -= 1)
      value = 256 * value + (this.#bytes[at] ?? 0);
    return value;
  }

  skip(length: number): void {
    this.#advance(length);
  }

  /** Whether the unread bytes begin with `prefix`. */
  startsWith(prefix: Buffer): boolean {
    for (let index = 0; index < prefix.length; index += 1)
      if (this.#bytes[this.offset + index] !== prefix[index]) return false;
    return this.offset + prefix.length <= this.#end;
  }

  /** A length-encoded integer that counts bytes or columns. */
  length(): number {
    const first = this.#bytes[this.offset] ?? 0xff;
    if (first >= 0xfb) return Number(this.bigInteger());
    this.skip(1);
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

  /** A length-encoded string, decoded as text. */
  text(encoding: 'latin1' | 'utf8'): string {
    const length = this.length();
    return length === 0 ? '' : this.#bytes.toString(encoding, this.#advance(length), this.offset);
  }

  /** Reads a length-encoded string, and returns a reader for the fields inside it. */
  nested(): Fields {
    return new Fields(this.#bytes, this.#advance(this.length()), this.offset);
  }

  /** A string that ends at a NUL byte or at the end of the payload. */
  terminated(): Buffer {
    const end = this.#bytes.subarray(0, this.#end).indexOf(0, this.offset);
    const text = this.bytes(Math.max(0, (end < 0 ? this.#end : end) - this.offset));
    if (end >= 0) this.offset += 1;
    return text;
  }

  #advance(length: number): number {
    if (this.offset + length > this.#end) throw new ProtocolError('A packet is truncated');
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

/** Encodes a length-encoded string of less than 16 MiB. */
export function lengthEncoded(bytes: Buffer): Buffer {
  const { length } = bytes;
  if (length < 0xfb) return join([length], bytes);
  const size = length > 0xff_ff ? 3 : 2;
  return join([0xfa + size], integer(length, size), bytes);
}

/** The offset of the status flags in an OK or EOF packet. */
export function statusOffset(payload: Buffer): number {
  if (payload[0] === HEADER.eof) return 3;
  const fields = new Fields(payload, 1);
  fields.bigInteger();
  fields.bigInteger();
  return fields.offset;
}

export function addStatus(payload: Buffer, flags: number): void {
  const offset = statusOffset(payload);
  payload.writeUInt16LE(payload.readUInt16LE(offset) | flags, offset);
}

export const queryPacket = (sql: string): Buffer => join([COM.query], sql);

export const okPacket = (status: number): Buffer =>
  Buffer.of(HEADER.ok, 0, 0, status, status >> 8, 0, 0);

export const EOF_BYTES = 5;

export function writeEof(target: Buffer, at: number, status: number, warnings: number): void {
  target[at] = HEADER.eof;
  target[at + 1] = warnings;
  target[at + 2] = warnings >> 8;
  target[at + 3] = status;
  target[at + 4] = status >> 8;
}

export function eofPacket(status: number): Buffer {
  const packet = Buffer.allocUnsafe(EOF_BYTES);
  writeEof(packet, 0, status, 0);
  return packet;
}

export const errorPacket = (errno: number, sqlState: string, message: string): Buffer =>
  join([HEADER.error], integer(errno, 2), `#${sqlState}${message}`);

/** The length of the payload whose header is at this offset. */
export const lengthAt = (bytes: Buffer, at: number): number =>
  (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16);

export function writeLength(target: Buffer, at: number, length: number): void {
  target[at] = length;
  target[at + 1] = length >> 8;
  target[at + 2] = length >> 16;
}

/**
 * Puts a header with the sequence ID 0 before each payload.
 * @param payloads each at most {@link MAX_PAYLOAD} bytes
 * @throws Error if a payload's memory has been freed
 */
export function frame(payloads: readonly Buffer[]): Buffer {
  let length = 0;
  for (const payload of payloads) length += 4 + payload.length;
  const bytes = Buffer.allocUnsafe(length);
  let offset = 0;
  for (const payload of payloads) {
    assertNotFreed(payload);
    writeLength(bytes, offset, payload.length);
    bytes[offset + 3] = 0;
    bytes.set(payload, offset + 4);
    offset += 4 + payload.length;
  }
  return bytes;
}

/** Whole packets with their headers, in one buffer that can be sent as it is. */
export class Packets {
  static readonly NONE: Packets = new Packets(Buffer.alloc(0));
  readonly bytes: Buffer;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  static of(payloads: readonly Buffer[]): Packets {
    return new Packets(frame(payloads));
  }

  get isEmpty(): boolean {
    return this.bytes.length === 0;
  }

  /** The first byte of the first payload: see {@link HEADER}. */
  get firstByte(): number | undefined {
    return this.bytes[4];
  }

  /** Returns views of the payloads. Writing to a view changes the packet. */
  payloads(): Buffer[] {
    const { bytes } = this;
    const payloads: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += 4 + lengthAt(bytes, at))
      payloads.push(bytes.subarray(at + 4, at + 4 + lengthAt(bytes, at)));
    return payloads;
  }

  /**
   * Numbers the packets consecutively, starting after `sequence`.
   * @returns the last sequence ID
   */
  numberAfter(sequence: number): number {
    const { bytes } = this;
    let id = sequence;
    for (let at = 0; at < bytes.length; at += 4 + lengthAt(bytes, at)) bytes[at + 3] = ++id;
    return id & 0xff;
  }
}

/**
 * Yields a command of any length in chunks, with packet headers added. All chunks share the
 * `scratch` buffer, so each chunk overwrites the previous one.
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
