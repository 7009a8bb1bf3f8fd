import { ConnectionLost, SessionEnded } from '../errors.ts';

interface Waiter {
  readonly bytes: number;
  readonly settle: (error?: Error) => void;
  timer?: NodeJS.Timeout;
}

/**
 * Limits the total bytes that several owners reserve. Each owner has at most one share, and never
 * waits while it has one. A holder may be blocked by a waiter's database lock, so every wait has a
 * timeout.
 */
export class Budget {
  readonly #timeoutMs: number;
  readonly #shares = new Map<object, number>();
  readonly #waiters = new Map<object, Waiter>();
  #free: number;

  /** @param timeoutMs restarts whenever an earlier waiter is admitted */
  constructor(bytes: number, timeoutMs: number) {
    this.#free = bytes;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Waits until the bytes fit in the budget. A small request may overtake larger requests.
   * @throws SessionEnded after the timeout; ConnectionLost if the owner is released first
   */
  async acquire(owner: object, bytes: number): Promise<void> {
    const error = await new Promise<Error | undefined>((settle) => {
      this.#waiters.set(owner, { bytes, settle });
      this.#admit();
    });
    if (error !== undefined) throw error;
  }

  /** Replaces an owner's estimated share with the actual size. */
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
