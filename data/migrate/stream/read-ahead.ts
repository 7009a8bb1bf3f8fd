/** Reads a stream in the background, up to a number of bytes ahead of its one consumer. */
export class ReadAhead<T extends { readonly bytes: number }> {
  readonly #items: T[] = [];
  #bytes = 0;
  #failure: { readonly error: unknown } | undefined;
  /**
   * Wakes the reader (queue full) or the consumer (queue empty). They never wait at the same time.
   */
  #wake: () => void = () => undefined;

  constructor(items: AsyncIterable<T>, maxBytes: number) {
    this.#fill(items, maxBytes).catch((error: unknown) => {
      this.#failure = { error };
      this.#wake();
    });
  }

  get isEmpty(): boolean {
    return this.#items.length === 0;
  }

  /**
   * Waits for the next item without consuming it.
   * @throws the stream's error, once all buffered items are consumed
   */
  async peek(): Promise<T> {
    while (this.isEmpty) {
      if (this.#failure !== undefined) throw this.#failure.error;
      await this.#changed();
    }
    return this.#items[0] as T;
  }

  async take(): Promise<T> {
    const item = await this.peek();
    this.#items.shift();
    this.#bytes -= item.bytes;
    this.#wake();
    return item;
  }

  async #fill(items: AsyncIterable<T>, maxBytes: number): Promise<void> {
    for await (const item of items) {
      this.#items.push(item);
      this.#bytes += item.bytes;
      this.#wake();
      while (this.#bytes > maxBytes) await this.#changed();
    }
  }

  #changed(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }
}
