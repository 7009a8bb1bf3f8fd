/** How often {@link FairShare.advance} is called. */
export const TICK_MS = 10;
/** The maximum delay of a commit. */
const MAX_DELAY_MS = 5000;
/** A session that writes fewer cost units (roughly, rows) per second than this is never delayed. */
const LIGHT_RATE = 100;
/**
 * The capacity of the token bucket, expressed as milliseconds of writes at the current rate limit.
 * Small commits may also overdraw the bucket by this much.
 */
const BURST_MS = 250;

export interface Charge {
  readonly cost: number;
  /** The time since the response to the session's previous commit, or since its login. */
  readonly sinceMs: number;
}

/**
 * A token bucket whose waiters get equal shares, so a commit's delay is proportional to its cost.
 */
export class FairShare<Waiter> {
  readonly waiting = new Map<Waiter, { owed: number; waitedMs: number }>();
  #balance = 0;

  /**
   * Whether a commit is allowed to proceed without a delay. If so, takes the commit's cost out of
   * the token bucket.
   * @param limit the rate at which the bucket refills, in cost units per second
   */
  admits({ cost, sinceMs }: Charge, limit: number): boolean {
    const perMs = limit / 1000;
    const isLight = cost <= (LIGHT_RATE * sinceMs) / 1000;
    const overdraft = cost <= perMs * TICK_MS ? perMs * BURST_MS : 0;
    if (!isLight && cost > this.#balance + overdraft) return false;
    this.#balance = Math.max(this.#balance - cost, -perMs * BURST_MS);
    return true;
  }

  add(waiter: Waiter, cost: number): void {
    this.waiting.set(waiter, { owed: cost, waitedMs: 0 });
  }

  /** Removes and returns the waiters whose delay is over. */
  advance(elapsedMs: number, limit: number): readonly Waiter[] {
    const income = (limit * elapsedMs) / 1000;
    // Waiting commits get at least half of the new tokens, so small commits cannot starve them.
    let available = Math.max(this.#balance + income, income / 2);
    this.#balance += income;
    const queue = [...this.waiting].sort(([, a], [, b]) => a.owed - b.owed);
    for (const [index, [waiter, debt]] of queue.entries()) {
      const paid = Math.min(debt.owed, available / (queue.length - index));
      available -= paid;
      this.#balance -= paid;
      debt.owed -= paid;
      debt.waitedMs += elapsedMs;
      if (debt.owed === 0 || debt.waitedMs >= MAX_DELAY_MS) this.waiting.delete(waiter);
    }
    const burst = (limit * BURST_MS) / 1000;
    this.#balance = Math.max(-burst, Math.min(this.#balance, burst));
    return queue.map(([waiter]) => waiter).filter((waiter) => !this.waiting.has(waiter));
  }
}
