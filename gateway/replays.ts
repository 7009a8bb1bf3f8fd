import { setTimeout as sleep } from 'node:timers/promises';

/** New statements wait at most so long for replays, which may wait for a lock themselves. */
const PRECEDENCE_MS = 2000;
/** For the replay logs of all sessions together, in equal parts for the shards. */
const TOTAL_BYTES = 64 * 2 ** 20;

/** What the open transactions on one shard share. */
export class Replays {
  #pending = 0;
  #bytes = 0;
  readonly #maxBytes: number;

  constructor(shards: number) {
    this.#maxBytes = TOTAL_BYTES / shards;
  }

  get pending(): number {
    return this.#pending;
  }

  /** Announces a replay. It runs before new statements can take its rows or AUTO_INCREMENT values. */
  announce(): Disposable {
    this.#pending += 1;
    return { [Symbol.dispose]: () => void (this.#pending -= 1) };
  }

  async finished(): Promise<void> {
    const endsAt = performance.now() + PRECEDENCE_MS;
    while (this.#pending > 0 && performance.now() < endsAt) await sleep(2);
  }

  /** @returns false when the logs are full */
  reserve(bytes: number): boolean {
    if (this.#bytes + bytes > this.#maxBytes) return false;
    this.#bytes += bytes;
    return true;
  }

  release(bytes: number): void {
    this.#bytes -= bytes;
  }
}
