import { randomFrom } from '../common/values/random.ts';

/** A seeded pseudorandom generator. The same seed always produces the same sequence. */
export class Random {
  /** Returns a number in [0, 1). */
  readonly next: () => number;

  /**
   * @param seed any integer
   * @param stream selects one of several independent sequences for the same seed
   */
  constructor(seed: number, stream = 0) {
    this.next = randomFrom(
      Math.imul(seed ^ 0x9e3779b9, 0x85ebca6b) ^
        Math.imul(stream + 1, 0xc2b2ae35) ^
        Math.floor(seed / 2 ** 32),
    );
    for (let warm = 0; warm < 3; warm += 1) this.next();
  }

  /** Returns a number in [least, most). */
  between(least: number, most: number): number {
    return least + this.next() * (most - least);
  }

  /** Returns an integer from `least` to `most`, inclusive. */
  whole(least: number, most: number): number {
    return least + Math.floor(this.next() * (most - least + 1));
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  /** @throws Error if the list is empty */
  pick<T>(list: readonly T[]): T {
    const picked = list[Math.floor(this.next() * list.length)];
    if (picked === undefined) throw new Error('Cannot pick an element from an empty list.');
    return picked;
  }

  /** Returns a log-uniform number, so that each order of magnitude is equally likely. */
  spread(least: number, most: number): number {
    return least * (most / least) ** this.next();
  }
}

/** Repeats each entry `weight` times, so that a uniform pick from the list is weighted. */
export const weighted = <T>(entries: readonly (readonly [T, weight: number])[]): readonly T[] =>
  entries.flatMap(([entry, weight]) => Array.from({ length: weight }, () => entry));
