import { rowLockKey, type Suspect } from './blockers.ts';
import type { Transaction } from './sample.ts';

/** A suspect that lasts so long is a blocker, ms. Ordinary locks and commits are shorter. */
const LASTING_MS = 900;
/** These need not last: ordinary work never causes them. */
const AT_ONCE: readonly Suspect['kind'][] = [
  'global-read-lock',
  'connections',
  'disk',
  'read-only',
];
/**
 * Row lock waits may time out within a second, and the next one may come later. Their holder stays a
 * suspect for so long after the last wait, unless its transaction ends, ms.
 */
const ROW_LOCK_MEMORY_MS = 30_000;

interface Tracked {
  readonly suspect: Suspect;
  readonly firstAt: number;
  readonly lastAt: number;
}

/** Tells blockers from passing waits, over the samples of one member. Pure. */
export class LastingSuspects {
  #tracked = new Map<string, Tracked>();
  #now = 0;

  /** @param now monotonic, ms */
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

  /** Whether the last sample had any suspect. */
  get hasAny(): boolean {
    return this.#tracked.size > 0;
  }

  /** Those that have lasted, and for how long they have been observed. */
  get blockers(): readonly (Suspect & { readonly seconds: number })[] {
    return [...this.#tracked.values()].flatMap(({ suspect, firstAt }) => {
      const ms = this.#now - firstAt;
      const isBlocker = AT_ONCE.includes(suspect.kind) || ms >= LASTING_MS;
      return isBlocker ? { ...suspect, seconds: Math.round(ms / 1000) } : [];
    });
  }
}
