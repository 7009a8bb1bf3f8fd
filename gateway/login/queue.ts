import { unlessAborted } from '../../common/mysql-client/async.ts';

/** Enough concurrent logins to hide network latency. More would compete for the member's CPU. */
const CONCURRENCY = { ownSite: 8, otherSite: 128 } as const;
/**
 * After this long, an unfinished login no longer counts toward CONCURRENCY. MySQL can delay all
 * logins of one account, and those logins would otherwise fill every slot and block the other
 * accounts.
 */
const TURN_MS = 1000;

/** Returns a login's priority, which can change while it waits. The lowest value goes first. */
export type Priority = () => number;

/**
 * Priorities in the gateway's queue of logins to a member. The lowest value goes first. A session
 * that must replay an open transaction uses its position in the replay order instead. That number
 * is much smaller, so such a session goes before all others.
 */
export const PRIORITY = { session: 2 ** 60, login: 2 ** 61, idle: 2 ** 62 } as const;

interface Waiter {
  readonly priority: Priority;
  readonly signal: AbortSignal;
  readonly admit: (turn: Disposable) => void;
}

/** Limits the concurrent logins on one member, so that a fleet of clients cannot overload it. */
export class LoginQueue {
  readonly #waiters = new Set<Waiter>();
  #free: number;

  constructor(where: keyof typeof CONCURRENCY = 'ownSite') {
    this.#free = CONCURRENCY[where];
  }

  /**
   * Waits for a login slot. Disposing of the result frees the slot.
   * @throws the signal's reason
   */
  enter(priority: Priority, signal: AbortSignal): Disposable | Promise<Disposable> {
    if (this.#free > 0) return this.#begin();
    const { promise, resolve } = Promise.withResolvers<Disposable>();
    this.#waiters.add({ priority, signal, admit: resolve });
    return unlessAborted(promise, signal);
  }

  #takeNext(): Waiter | undefined {
    let next: Waiter | undefined;
    let lowest = Infinity;
    for (const waiter of this.#waiters) {
      const priority = waiter.priority();
      if (priority >= lowest) continue;
      if (waiter.signal.aborted) this.#waiters.delete(waiter);
      else {
        next = waiter;
        lowest = priority;
      }
    }
    if (next !== undefined) this.#waiters.delete(next);
    return next;
  }

  #begin(): Disposable {
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      this.#free += 1;
      this.#takeNext()?.admit(this.#begin());
    };
    const timer = setTimeout(end, TURN_MS);
    this.#free -= 1;
    return { [Symbol.dispose]: end };
  }
}
