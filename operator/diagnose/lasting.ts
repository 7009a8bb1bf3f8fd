import { rowLockKey, type Suspect } from './blockers.ts';
import type { Transaction } from './sample.ts';

/**
 * A lock or commit is reported as blocking once it has lasted this long, ms. Normal ones are
 * shorter.
 */
const LASTING_MS = 900;
/** These kinds are reported immediately, because a normal workload never causes them. */
const AT_ONCE: readonly Suspect['kind'][] = [
  'global-read-lock',
  'connections',
  'disk',
  'read-only',
];
/**
 * How long a transaction that holds a row lock is still tracked after its last waiter has gone, ms.
 * A lock wait may time out within a second, well before the next one begins.
 */
const ROW_LOCK_MEMORY_MS = 30_000;

interface Tracked {
  readonly suspect: Suspect;
  readonly firstAt: number;
  readonly lastAt: number;
}

/** Distinguishes blockers from transient waits by tracking one member's samples over time. Pure. */
export class LastingSuspects {
  #tracked = new Map<string, Tracked>();
  #now = 0;

  /**
   * Records the possible blockers that a new sample shows.
   * @param now the time on a monotonic clock, ms
   */
  update(suspects: readonly Suspect[], open: readonly Transaction[], now: number): void {
    const before = this.#tracked;
    this.#now = now;
    this.#tracked = new Map(
      suspects.map((suspect) => [
        suspect.key,
        { suspect, firstAt: before.get(suspect.key)?.firstAt ?? now, lastAt: now },
      ]),
    );
    for (const key of open.map(({ id }) => rowLockKey(id))) {
      const known = before.get(key);
      if (known === undefined || this.#tracked.has(key)) continue;
      if (now - known.lastAt > ROW_LOCK_MEMORY_MS) continue;
      this.#tracked.set(key, { ...known, suspect: { ...known.suspect, waiting: 0 } });
    }
  }

  /** Whether the last sample showed any possible blocker. */
  get hasAny(): boolean {
    return this.#tracked.size > 0;
  }

  /** The suspects that qualify as blockers, with how long each has been observed. */
  get blockers(): readonly (Suspect & { readonly seconds: number })[] {
    return [...this.#tracked.values()].flatMap(({ suspect, firstAt }) => {
      const ms = this.#now - firstAt;
      const isBlocker = AT_ONCE.includes(suspect.kind) || ms >= LASTING_MS;
      return isBlocker ? { ...suspect, seconds: Math.round(ms / 1000) } : [];
    });
  }
}
