/** An inclusive range of sequence numbers that have not arrived. */
export interface Gap {
  readonly from: number;
  readonly to: number;
  /** When the gap was detected, in milliseconds. */
  readonly since: number;
}

/**
 * Tracks which sequence numbers of row changes the cache has read. A gap in the numbers is
 * temporary if the writing transaction is still open, and permanent if the transaction was rolled
 * back. The two cases look the same, so gaps are polled again, but only for a limited time.
 */
export class Numbers {
  #last = 0;
  #gaps: readonly Gap[] = [];

  /** The highest number that has arrived. */
  get last(): number {
    return this.#last;
  }

  get gaps(): readonly Gap[] {
    return this.#gaps;
  }

  /** Resets the state. Sequence numbers below `numbers[0]` are no longer expected. */
  restart(numbers: readonly number[], now: number): void {
    this.#gaps = [];
    this.#last = (numbers[0] ?? 1) - 1;
    this.arrived(numbers, now);
  }

  /** Records sequence numbers, which must be in ascending order. */
  arrived(numbers: readonly number[], now: number): void {
    for (const number of numbers) {
      if (number <= this.#last) this.#fill(number);
      else {
        if (number > this.#last + 1)
          this.#gaps = [...this.#gaps, { from: this.#last + 1, to: number - 1, since: now }];
        this.#last = number;
      }
    }
  }

  /** Stops tracking the given gaps. */
  giveUp(gaps: readonly Gap[]): void {
    this.#gaps = this.#gaps.filter((gap) => !gaps.includes(gap));
  }

  /** Removes a number from its gap, which may split the gap in two. */
  #fill(number: number): void {
    this.#gaps = this.#gaps.flatMap((gap) => {
      if (number < gap.from || number > gap.to) return [gap];
      const rest = [
        { ...gap, to: number - 1 },
        { ...gap, from: number + 1 },
      ];
      return rest.filter(({ from, to }) => from <= to);
    });
  }
}
