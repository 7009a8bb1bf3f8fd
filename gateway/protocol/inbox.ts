import { Buffer } from 'node:buffer';
import { counted } from './garbage.ts';

const EMPTY = Buffer.alloc(0);
/** Extra capacity for the packets that the gateway inserts into a response. */
const SPARE_BYTES = 24;

/**
 * The unread bytes of a connection, kept in one contiguous buffer so that they can be scanned and
 * edited in place. Bytes returned by {@link take} are not overwritten until they are passed to
 * {@link giveBack}. An empty inbox holds no memory.
 */
export class Inbox {
  /**
   * The buffer, whose unread bytes range from {@link start} to {@link end}. Any method may replace
   * the buffer and change both offsets.
   */
  bytes: Buffer = EMPTY;
  start = 0;
  end = 0;
  /** How many views of {@link bytes} are still in use. `#lastView` is the most recent view. */
  #views = 0;
  #lastView: Buffer | undefined;

  get length(): number {
    return this.end - this.start;
  }

  /** Appends a chunk and takes ownership of it, which avoids a copy if the inbox is empty. */
  adopt(chunk: Buffer): void {
    counted(chunk);
    if (this.length > 0) return this.append(chunk, chunk.length);
    return this.#use(chunk, chunk.length);
  }

  /** Appends a copy of the first bytes of a buffer. */
  append(source: Buffer, length: number): void {
    this.#reserve(length);
    this.end += source.copy(this.bytes, this.end, 0, length);
  }

  /**
   * Grows or shrinks a range by moving the bytes after it.
   * @param offset the range's position, relative to {@link start}
   */
  resize(offset: number, length: number, newLength: number): void {
    this.#reserve(newLength - length);
    const at = this.start + offset;
    if (at + length < this.end) this.bytes.copyWithin(at + newLength, at + length, this.end);
    this.end += newLength - length;
  }

  /**
   * Removes the next `length` bytes.
   * @returns a view of those bytes, without the first `skipped` bytes
   */
  take(length: number, skipped = 0): Buffer {
    const taken = this.bytes.subarray(this.start + skipped, this.start + length);
    this.start += length;
    this.#views += 1;
    this.#lastView = taken;
    if (this.start === this.end) this.#use(EMPTY, 0);
    return taken;
  }

  /**
   * Releases the bytes that {@link take} returned last, so that their memory can be reused. Without
   * reuse, a large result set would allocate many buffers, and cause full garbage collections.
   */
  giveBack(view: Buffer): void {
    if (view !== this.#lastView) return;
    this.#views -= 1;
    this.#lastView = undefined;
  }

  /** Makes room for more bytes. Doubling keeps the cost of copying linear in a packet's length. */
  #reserve(more: number): void {
    if (this.end + more <= this.bytes.length) return;
    const { length } = this;
    const isReusable = this.#views === 0 && length + more <= this.bytes.length;
    const bytes = isReusable
      ? this.bytes
      : counted(Buffer.allocUnsafe(length === 0 ? more + SPARE_BYTES : 2 * (length + more)));
    if (length > 0) this.bytes.copy(bytes, 0, this.start, this.end);
    this.#use(bytes, length);
  }

  #use(bytes: Buffer, length: number): void {
    this.bytes = bytes;
    this.start = 0;
    this.end = length;
    this.#views = 0;
    this.#lastView = undefined;
  }
}
