import { unlessAborted } from '../../mysql-client/async.ts';

/** Enough to hide the round trips. More would only compete for the member's CPU. */
const CONCURRENCY = 8;
/** MySQL can delay one account's logins, which must not block the others. */
const TURN_MS = 1000;

/** The lowest goes first. It can change during the wait. */
export type Priority = () => number;

/** A transaction's priority is its position in the replay order, which is below these. */
export const PRIORITY = { session: 2 ** 60, login: 2 ** 61, idle: 2 ** 62 } as const;

interface Waiter {
  readonly priority: Priority;
  readonly signal: AbortSignal;
  readonly admit: (turn: Disposable) => void;
}

/** Limits the concurrent logins on one member, so that a fleet of clients cannot overload it. */
export class LoginQueue {
  readonly #waiters = new Set<Waiter>();
  #free = CONCURRENCY;

  /** Waits for a turn, which ends when it is disposed of. @throws the signal's reason */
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
