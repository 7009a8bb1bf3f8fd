import type { Operation, Profile } from '../history.ts';

const KEYS_PER_ROUND = 100;

/** What the clients share during one round. */
export class Round {
  readonly number: number;
  readonly profile: Profile;
  readonly fromMs: number;
  readonly operations: Operation[] = [];
  /** The clients' turns that have not ended yet. */
  readonly inFlight = new Set<Promise<void>>();
  /** The seeds of the generated schemas. */
  readonly schemas = new Set<number>();
  /** The number of scheduled events. */
  events = 0;
  /** Whether the rows of the accounts and of the row lock exist. */
  isSetUp = false;
  hasEnded = false;
  #lastValue = 0;

  constructor(number: number, profile: Profile, fromMs: number) {
    this.number = number;
    this.profile = profile;
    this.fromMs = fromMs;
  }

  /** Returns primary keys that no other round uses. */
  keys(count: number): readonly number[] {
    return Array.from({ length: count }, (_, index) => this.number * KEYS_PER_ROUND + index);
  }

  /** Returns a value above all earlier ones, so that a read identifies the write that it saw. */
  nextValue(): number {
    this.#lastValue += 1;
    return this.#lastValue;
  }
}
