import { rowLockKey, type Suspect } from './blockers.ts';
import type { Transaction } from './sample.ts';

/**
 * How long a lock or commit must last to be reported as blocking, in ms. Normal locks and commits
 * are shorter.
 */
const LASTING_MS = 900;
/**
 * These kinds of write blockers are reported immediately, because a normal workload never causes
 * them.
 */
const AT_ONCE: readonly Suspect['kind'][] = [
  'global-read-lock',
  'connections',
  'disk',
  'read-only',
];
/**
 * How long to keep tracking the holder of a row lock once no session waits for the lock, in ms.
 * This bridges the gaps between waiters: a lock wait may time out within a second, well before the
 * next wait begins.
 */
const ROW_LOCK_MEMORY_MS = 30_000;

interface Tracked {
  readonly suspect: Suspect;
  readonly firstAt: number;
  readonly lastAt: number;
}

/**
 * Distinguishes lasting write blockers, such as a long-held lock, from transient waits, by
 * comparing one member's samples over time. Performs no I/O.
 */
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

  /**
   * The conditions to report as blocking writes, such as a held lock, each with its observed
   * duration. A condition is reported after LASTING_MS, or immediately if AT_ONCE lists its kind.
   */
  get blockers(): readonly (Suspect & { readonly seconds: number })[] {
    return [...this.#tracked.values()].flatMap(({ suspect, firstAt }) => {
      const ms = this.#now - firstAt;
      const isBlocker = AT_ONCE.includes(suspect.kind) || ms >= LASTING_MS;
      return isBlocker ? { ...suspect, seconds: Math.round(ms / 1000) } : [];
    });
  }
}
