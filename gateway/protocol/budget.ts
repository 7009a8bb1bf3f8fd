import { ConnectionLost, SessionEnded } from '../errors.ts';

interface Waiter {
  readonly bytes: number;
  readonly settle: (error?: Error) => void;
  timer?: NodeJS.Timeout;
}

/**
 * Limits the total number of bytes that callers (owners) can reserve. An owner never waits for a
 * second reservation while holding one, so reservations alone cannot deadlock. However, an owner
 * with a reservation may need a database lock held by an owner that is waiting for a reservation.
 * Every wait therefore has a timeout.
 */
export class Budget {
  readonly #timeoutMs: number;
  readonly #shares = new Map<object, number>();
  readonly #waiters = new Map<object, Waiter>();
  #free: number;

  /**
   * @param timeoutMs how long a request may wait. Its timer restarts whenever an earlier request is
   * granted.
   */
  constructor(bytes: number, timeoutMs: number) {
    this.#free = bytes;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Waits until `bytes` are free in the budget, and reserves them for `owner`. A small request can
   * be granted before earlier, larger ones.
   * @throws SessionEnded after the timeout; ConnectionLost if `release` is called for the owner
   * during the wait
   */
  async acquire(owner: object, bytes: number): Promise<void> {
    const error = await new Promise<Error | undefined>((settle) => {
      this.#waiters.set(owner, { bytes, settle });
      this.#admit();
    });
    if (error !== undefined) throw error;
  }

  /** Changes an owner's reservation from the estimated number of bytes to the actual number. */
  resize(owner: object, bytes: number): void {
    const share = this.#shares.get(owner);
    if (share === undefined) return;
    this.#shares.set(owner, bytes);
    this.#free += share - bytes;
    this.#admit();
  }

  release(owner: object): void {
    if (this.#waiters.has(owner)) this.#endWait(owner, new ConnectionLost());
    this.resize(owner, 0);
    this.#shares.delete(owner);
  }

  #admit(): void {
    let hasAdvanced = false;
    for (const [owner, waiter] of this.#waiters) {
      if (waiter.bytes <= this.#free) {
        this.#free -= waiter.bytes;
        this.#shares.set(owner, waiter.bytes);
        this.#endWait(owner);
        hasAdvanced = true;
      } else if (hasAdvanced || waiter.timer === undefined) {
        const reason = 'its large command waited too long for those of other sessions';
        clearTimeout(waiter.timer);
        waiter.timer = setTimeout(
          () => this.#endWait(owner, new SessionEnded(reason)),
          this.#timeoutMs,
        );
      }
    }
  }

  #endWait(owner: object, error?: Error): void {
    const waiter = this.#waiters.get(owner);
    this.#waiters.delete(owner);
    clearTimeout(waiter?.timer);
    waiter?.settle(error);
  }
}
