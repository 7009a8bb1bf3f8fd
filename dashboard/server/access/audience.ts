/** The grace period after the last viewer leaves, who may just be reloading the page. */
const STAYS_MS = 60_000;

/** Counts viewers. Calls `begin` when the first joins, and `end` a minute after the last leaves. */
export class Audience {
  readonly #begin: () => void;
  readonly #end: () => void;
  #count = 0;
  #leaving: NodeJS.Timeout | undefined;

  constructor(begin: () => void, end: () => void) {
    this.#begin = begin;
    this.#end = end;
  }

  /** @returns a function to call once when this viewer leaves */
  join(): () => void {
    this.#count += 1;
    if (this.#leaving === undefined && this.#count === 1) this.#begin();
    clearTimeout(this.#leaving);
    this.#leaving = undefined;
    return () => {
      this.#count -= 1;
      if (this.#count > 0) return;
      this.#leaving = setTimeout(() => {
        this.#leaving = undefined;
        this.#end();
      }, STAYS_MS);
      // The timer must not keep the process alive after the server has closed.
      this.#leaving.unref();
    };
  }
}
