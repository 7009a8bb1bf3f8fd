import {
  contains,
  EMPTY_GTID_SET,
  formatGtidSet,
  highest,
  subtract,
  union,
  type GtidSet,
} from '../../../common/gtid/set.ts';
import type { Transaction } from './transaction.ts';

/** An immutable GTID set. It caches its text form, which the operators poll constantly. */
export class Gtids {
  readonly #set: GtidSet;
  #text: string | undefined;

  constructor(set: GtidSet = EMPTY_GTID_SET) {
    this.#set = set;
  }

  get text(): string {
    return (this.#text ??= formatGtidSet(this.#set));
  }

  has({ uuid, number }: Transaction): boolean {
    const intervals = this.#set.get(uuid) ?? [];
    return intervals.some(({ first, last }) => first <= number && number <= last);
  }

  /** Returns this set plus the transaction's GTID. */
  with({ uuid, number }: Transaction): Gtids {
    // Extending a single interval is the common case, and much cheaper than a union.
    const intervals = this.#set.get(uuid);
    const only = intervals?.length === 1 ? intervals[0] : undefined;
    if (only?.last === number - 1)
      return new Gtids(new Map(this.#set).set(uuid, [{ first: only.first, last: number }]));
    return new Gtids(union(this.#set, new Map([[uuid, [{ first: number, last: number }]]])));
  }

  without({ uuid, number }: Transaction): Gtids {
    return new Gtids(subtract(this.#set, new Map([[uuid, [{ first: number, last: number }]]])));
  }

  union(other: Gtids): Gtids {
    return new Gtids(union(this.#set, other.#set));
  }

  /** The lowest unused sequence number for a server UUID. */
  free(uuid: string): number {
    const [interval] = this.#set.get(uuid) ?? [];
    return interval?.first === 1 ? interval.last + 1 : 1;
  }

  /** The highest sequence number for a server UUID, or 0 if there is none. */
  highest(uuid: string): number {
    return highest(this.#set, uuid);
  }

  isWithin(other: Gtids): boolean {
    return contains(other.#set, this.#set);
  }
}
