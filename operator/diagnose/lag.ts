import { contains, count, EMPTY_GTID_SET, subtract, type GtidSet } from '../../common/gtid/set.ts';

/**
 * When the history of the primary's positions exceeds this length, every other entry is dropped to
 * limit memory use.
 */
const MOST_ENTRIES = 1000;

/** A member's executed GTID set, and when it was read (ms, on the operator's monotonic clock). */
export interface LagPosition {
  readonly executed: GtidSet;
  readonly at: number;
}

/**
 * Measures replication lag from the history of the primary's GTID set. Unlike
 * `Seconds_Behind_Source`, this lag includes transactions that a replica has not received yet, and
 * needs no synchronized clocks. Replicas apply transactions in commit order, so each history entry
 * needs only a transaction count. The history therefore stays small even if the GTID set is large.
 * This class does no I/O.
 */
export class PrimaryHistory {
  #primary = '';
  #executed = EMPTY_GTID_SET;
  #entries: { readonly transactions: number; readonly at: number }[] = [];

  /** Adds the primary's position. The history begins again with each new primary. */
  record(primary: string, { executed, at }: LagPosition): void {
    if (primary !== this.#primary || !contains(executed, this.#executed)) this.#entries = [];
    this.#primary = primary;
    this.#executed = executed;
    const transactions = count(executed);
    if (transactions === this.#entries.at(-1)?.transactions) return;
    this.#entries.push({ transactions, at });
    if (this.#entries.length <= MOST_ENTRIES) return;
    this.#entries = this.#entries.filter((_, index) => index % 2 === 0);
  }

  /**
   * Drops the history entries that every member has applied.
   * @param sets the members' executed GTID sets
   */
  prune(sets: readonly GtidSet[]): void {
    const applied = Math.min(...sets.map((set) => this.#appliedIn(set)));
    const needed = this.#entries.findIndex(({ transactions }) => transactions > applied);
    this.#entries = this.#entries.slice(needed);
  }

  /**
   * Returns a lower bound on a member's replication lag, ms: the age, at time `at`, of the oldest
   * transaction that is missing from `executed`.
   */
  lagMs({ executed, at }: LagPosition): number {
    const applied = this.#appliedIn(executed);
    const oldest = this.#entries.find(({ transactions }) => transactions > applied);
    return Math.max(0, at - (oldest?.at ?? at));
  }

  /** Counts the primary's transactions that are in a GTID set. */
  #appliedIn(set: GtidSet): number {
    return count(this.#executed) - count(subtract(this.#executed, set));
  }
}
