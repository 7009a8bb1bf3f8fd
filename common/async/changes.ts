import { EventEmitter } from 'node:events';

/**
 * Resolves when there has been a change since it last resolved, after a timeout, or when the signal
 * aborts. Calls must not overlap.
 */
export type UntilChange = (timeoutMs: number) => Promise<void>;

/** Wakes loops that would otherwise poll. A loop reads the new state itself. */
export class Changes {
  readonly #emitter = new EventEmitter().setMaxListeners(0);

  notify(): void {
    this.#emitter.emit('change');
  }

  /** Subscribes a loop until the signal aborts. A change is remembered while the loop is busy. */
  subscribe(signal: AbortSignal): UntilChange {
    let next = Promise.withResolvers<void>();
    const wake = (): void => next.resolve();
    this.#emitter.on('change', wake);
    signal.addEventListener('abort', () => {
      this.#emitter.off('change', wake);
      wake();
    });
    return async (timeoutMs) => {
      if (signal.aborted) return;
      using _timer = setTimeout(wake, timeoutMs);
      await next.promise;
      next = Promise.withResolvers();
    };
  }
}
