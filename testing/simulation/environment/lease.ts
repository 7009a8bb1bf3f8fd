/**
 * Models a Kubernetes Lease. Its holder renews it, and another operator can take it once it
 * expires.
 */
export class Lease {
  /** Until this simulated time, the current holder fails to renew the Lease. */
  lostUntil = 0;
  readonly isThere: boolean;
  #holder = '';
  #until = 0;
  readonly #last = new Map<string, number>();

  /** @param isThere false if the platform has no Lease */
  constructor(isThere: boolean) {
    this.isThere = isThere;
  }

  /** Whether another operator holds the Lease. */
  heldByOther(name: string, now: number): boolean {
    return this.#holder !== '' && this.#holder !== name && now < this.#until;
  }

  /** Whether another operator holds the Lease, and its renewal is not overdue. */
  renewedByOther(name: string, now: number): boolean {
    return this.heldByOther(name, now) && now <= this.#until - LEASE_MS + RENEW_MS;
  }

  /** Whether an operator held the Lease recently enough to still be acting on it. */
  heldLately(name: string, now: number): boolean {
    return now - (this.#last.get(name) ?? -Infinity) < LEASE_MS + LATELY_MS;
  }

  /**
   * Acquires or renews the Lease.
   * @returns whether this operator now holds it
   */
  take(name: string, now: number): boolean {
    if (!this.isThere || this.heldByOther(name, now)) return false;
    if (now < this.lostUntil && this.#holder === name) {
      this.#until = now;
      return false;
    }
    this.#holder = name;
    this.#until = now + LEASE_MS;
    this.#last.set(name, now);
    return true;
  }
}

/**
 * How long after a Lease response an operator may still run statements on the assumption that it
 * holds the Lease.
 */
const LATELY_MS = 3000;
/** How long the Lease stays valid without renewal. */
export const LEASE_MS = 5000;
/** The interval between Lease renewals. */
export const RENEW_MS = 1500;
