/**
 * Numbers the sessions of each account from 0. Every number becomes a tag in `gtid_executed` for
 * good, so they are reused.
 */
export class Slots {
  readonly #used = new Map<string, Set<number>>();

  /** Takes the lowest free number from `least` on. */
  take(user: Buffer, least = 0): number {
    const key = user.toString('latin1');
    const used = this.#used.get(key) ?? new Set();
    let slot = least;
    while (used.has(slot)) slot += 1;
    this.#used.set(key, used.add(slot));
    return slot;
  }

  release(user: Buffer, slot: number): void {
    const key = user.toString('latin1');
    const used = this.#used.get(key);
    used?.delete(slot);
    if (used?.size === 0) this.#used.delete(key);
  }
}
