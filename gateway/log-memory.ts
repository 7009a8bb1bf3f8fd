/** For the replay logs of all sessions together, in equal parts for the shards. */
const TOTAL_BYTES = 64 * 2 ** 20;

/** The memory that the open transactions on one shard share. */
export class LogMemory {
  #freeBytes: number;

  constructor(shards: number) {
    this.#freeBytes = TOTAL_BYTES / shards;
  }

  /** @returns false when the logs are full */
  reserve(bytes: number): boolean {
    if (bytes > this.#freeBytes) return false;
    this.#freeBytes -= bytes;
    return true;
  }

  release(bytes: number): void {
    this.#freeBytes += bytes;
  }
}
