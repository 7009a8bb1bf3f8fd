/** The memory limit for the replay logs of all sessions, divided equally among the shards. */
const TOTAL_BYTES = 64 * 2 ** 20;

/** Accounts for the memory of the replay logs of all open transactions on one shard. */
export class LogMemory {
  readonly #shards: () => number;
  #usedBytes = 0;

  constructor(shards: () => number) {
    this.#shards = shards;
  }

  /**
   * Reserves memory for a transaction's replay log.
   * @returns false if the shard's memory limit would be exceeded
   */
  reserve(bytes: number): boolean {
    if (this.#usedBytes + bytes > TOTAL_BYTES / this.#shards()) return false;
    this.#usedBytes += bytes;
    return true;
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
  }
}
