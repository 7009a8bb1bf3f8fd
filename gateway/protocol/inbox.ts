import { Buffer } from 'node:buffer';

const EMPTY = Buffer.alloc(0);
/** For the packets that the gateway inserts into a response. */
const SPARE_BYTES = 24;

/**
 * The unread bytes of a connection, in one piece, so that they can be scanned and edited in place.
 * Bytes that were taken are never overwritten. An empty inbox holds no memory.
 */
export class Inbox {
  /** Has the unread bytes from {@link start} to {@link end}. Every method may change all three. */
  bytes: Buffer = EMPTY;
  start = 0;
  end = 0;

  get length(): number {
    return this.end - this.start;
  }

  /** Appends a chunk that nobody else uses. */
  adopt(chunk: Buffer): void {
    if (this.length > 0) return this.append(chunk, chunk.length);
    return this.#use(chunk, chunk.length);
  }

  /** Appends a copy of the first bytes of a buffer. */
  append(source: Buffer, length: number): void {
    this.#reserve(length);
    this.end += source.copy(this.bytes, this.end, 0, length);
  }

  /** Gives a range another length by moving what follows it. @param offset from {@link start} */
  resize(offset: number, length: number, newLength: number): void {
    this.#reserve(newLength - length);
    const at = this.start + offset;
    if (at + length < this.end) this.bytes.copyWithin(at + newLength, at + length, this.end);
    this.end += newLength - length;
  }

  /** Removes the next bytes. @returns a view of them, without the first `skipped` */
  take(length: number, skipped = 0): Buffer {
    const taken = this.bytes.subarray(this.start + skipped, this.start + length);
    this.start += length;
    if (this.start === this.end) this.#use(EMPTY, 0);
    return taken;
  }

  /** Doubling keeps the copies of a long packet linear in its length. */
  #reserve(more: number): void {
    if (this.end + more <= this.bytes.length) return;
    const { length } = this;
    const bytes = Buffer.allocUnsafe(length === 0 ? more + SPARE_BYTES : 2 * (length + more));
    if (length > 0) this.bytes.copy(bytes, 0, this.start, this.end);
    this.#use(bytes, length);
  }

  #use(bytes: Buffer, length: number): void {
    this.bytes = bytes;
    this.start = 0;
    this.end = length;
  }
}
