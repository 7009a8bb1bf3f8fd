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

/** A set of GTIDs with MySQL's text of it, for which operators ask all the time. */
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

  /** The same with one more. */
  with({ uuid, number }: Transaction): Gtids {
    return new Gtids(union(this.#set, new Map([[uuid, [{ first: number, last: number }]]])));
  }

  without({ uuid, number }: Transaction): Gtids {
    return new Gtids(subtract(this.#set, new Map([[uuid, [{ first: number, last: number }]]])));
  }

  /** Everything that is in one of both. */
  union(other: Gtids): Gtids {
    return new Gtids(union(this.#set, other.#set));
  }

  /** The lowest number of a server that is not in it. */
  free(uuid: string): number {
    const [interval] = this.#set.get(uuid) ?? [];
    return interval?.first === 1 ? interval.last + 1 : 1;
  }

  /** The highest number of a server, 0 when there is none. */
  highest(uuid: string): number {
    return highest(this.#set, uuid);
  }

  isWithin(other: Gtids): boolean {
    return contains(other.#set, this.#set);
  }
}
