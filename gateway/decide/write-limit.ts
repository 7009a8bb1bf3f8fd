/**
 * The write limit never falls below this many cost units (roughly, rows) per second, whatever
 * causes the lag.
 */
const MIN_LIMIT = 500;
/**
 * If the replicas finish no transaction for this long, the write rate is not the cause of their
 * lag, and the limit is lifted.
 */
const STALL_MS = 5000;
/** The limit is lifted once a replica has kept up for this long. */
const CALM_MS = 1000;
/** The period over which the speed of the replicas is measured. */
const MIN_WINDOW_MS = 400;
const WINDOW_MS = 2000;
/** Above this length, the history keeps every second entry. */
const MAX_ENTRIES = 2000;

/** The primary's commit timestamps of the last transactions that any replica has received and applied. */
export interface Positions {
  readonly received: number;
  readonly applied: number;
}

interface Total {
  /** The time on the gateway's monotonic clock, in ms. */
  readonly at: number;
  /** A running total of the cost of this gateway's commits. */
  readonly cost: number;
}

export interface Sample extends Total {
  /** Undefined if no replica has reported its position. */
  readonly positions: Positions | undefined;
}

/**
 * Decides how much a gateway may write to one primary. It measures how fast the best replica applies
 * this gateway's own writes, and steers their backlog to half the target time. Gateways therefore need
 * no coordination, and the unit of cost cancels out.
 */
export class WriteLimit {
  /** The allowed cost per second, or undefined if writes are not limited. */
  value: number | undefined;
  /**
   * The total committed cost at each sample, starting at the last sample that a replica has
   * applied.
   */
  #history: (Total & { readonly received: number })[] = [];
  /** The total applied cost at each recent sample that showed both lag and progress. */
  #progress: Total[] = [];
  #applied = 0;
  #advancedAt = 0;
  #laggedAt = 0;

  update({ at, cost, positions }: Sample, targetMs: number): void {
    if (at - this.#advancedAt > STALL_MS) {
      this.value = undefined;
      this.#progress = [];
    }
    if (positions === undefined) return;
    const { received, applied } = positions;
    const hasAdvanced = applied > this.#applied;
    this.#applied = applied;
    if (hasAdvanced) this.#advancedAt = at;
    this.#history.push({ at, cost, received });
    const oldest = this.#oldestUnapplied();
    if (oldest === undefined || oldest.at === at) return this.#relax(at);
    this.#laggedAt = at;
    if (!hasAdvanced) return;
    const speed = this.#speed({ at, cost: oldest.cost });
    if (speed === undefined || (this.value === undefined && at - oldest.at < targetMs / 2)) return;
    const excess = cost - oldest.cost - speed * (targetMs / 2);
    const wanted = speed - excess / Math.max(targetMs, WINDOW_MS);
    // Every gateway adds the same MIN_LIMIT, which also moves them toward equal shares of the
    // throughput.
    this.value = MIN_LIMIT + 1000 * Math.max(wanted, speed / 2);
  }

  #relax(at: number): void {
    this.#progress = [];
    if (this.value !== undefined)
      this.value = at - this.#laggedAt < CALM_MS ? this.value * 1.25 : undefined;
  }

  /**
   * Returns when the oldest unapplied transaction was first seen, and the total cost before it.
   * Also prunes the history.
   */
  #oldestUnapplied(): Total | undefined {
    const index = this.#history.findIndex(({ received }) => received > this.#applied);
    const before = this.#history[index - 1];
    const after = this.#history[index];
    this.#history = this.#history.slice(index > 0 ? index - 1 : index);
    if (this.#history.length > MAX_ENTRIES)
      this.#history = this.#history.filter((_, place) => place % 2 === 0);
    if (before === undefined || after === undefined) return after;
    const part = (this.#applied - before.received) / (after.received - before.received);
    return { at: after.at, cost: before.cost + part * (after.cost - before.cost) };
  }

  /**
   * The replicas' apply rate, in cost per millisecond. Undefined until they have worked on a
   * backlog for long enough.
   */
  #speed(latest: Total): number | undefined {
    const start = this.#progress.findLastIndex(({ at }) => latest.at - at >= WINDOW_MS);
    this.#progress = [...this.#progress.slice(Math.max(0, start)), latest];
    const [first = latest] = this.#progress;
    const elapsedMs = latest.at - first.at;
    // If the applied cost has not grown, the backlog is older than the history, or belongs to other
    // writers.
    if (elapsedMs < MIN_WINDOW_MS || latest.cost <= first.cost) return undefined;
    return (latest.cost - first.cost) / elapsedMs;
  }
}
