/**
 * The write limit never falls below this many cost units (roughly, rows) per second, whatever
 * causes the lag.
 */
const MIN_LIMIT = 500;
/**
 * The write limit is lifted if the replicas finish no transaction for this long. Such a stall is
 * not caused by the write rate, so throttling would not help.
 */
const STALL_MS = 5000;
/** The limit is lifted once a replica has kept up for this long. */
const CALM_MS = 1000;
/** The period over which the speed of the replicas is measured. */
const MIN_WINDOW_MS = 400;
const WINDOW_MS = 2000;
/** When the list of samples exceeds this length, every second entry is dropped. */
const MAX_ENTRIES = 2000;

/**
 * The replicas' progress: the latest transaction that any replica has received, and the latest that
 * any has applied. Each is identified by its commit timestamp on the primary.
 */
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
 * Computes the maximum rate at which a gateway writes to one primary. This class measures how fast
 * the most advanced replica applies this gateway's writes, and sets a limit that keeps the
 * replication lag at half of `targetMs`. Each gateway measures only its own writes, so gateways
 * need no coordination.
 * Write volume is called cost, and is roughly a row count. The exact unit does not matter, because
 * the measurement and the limit both use it.
 */
export class WriteLimit {
  /**
   * The write limit in cost units (roughly, rows) per second, or undefined if writes are not
   * limited.
   */
  value: number | undefined;
  /**
   * This gateway's total write volume (`cost`) at each poll of the replicas. The list starts at the
   * latest poll whose received transactions have all been applied by a replica.
   */
  #history: (Total & { readonly received: number })[] = [];
  /**
   * Recent samples of how much of this gateway's total write volume (`cost`) a replica has applied.
   * The apply rate is computed from them. A sample is added only while the replicas lag but make
   * progress.
   */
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
    // Adding MIN_LIMIT sets a floor, and also evens out the gateways' limits over time. Each update
    // scales a gateway's limit with its current throughput, so the fixed addition favors the
    // gateways that write less.
    this.value = MIN_LIMIT + 1000 * Math.max(wanted, speed / 2);
  }

  #relax(at: number): void {
    this.#progress = [];
    if (this.value !== undefined)
      this.value = at - this.#laggedAt < CALM_MS ? this.value * 1.25 : undefined;
  }

  /**
   * Finds the oldest transaction that no replica has applied. Returns when a poll first saw that
   * transaction, and this gateway's total write volume (`cost`) before the transaction. Also prunes
   * `#history`.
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
   * Returns how fast the replicas apply this gateway's writes, in cost units (roughly, rows) per
   * millisecond. The rate is measured only while the replicas lag, and is undefined until they have
   * lagged for MIN_WINDOW_MS.
   */
  #speed(latest: Total): number | undefined {
    const start = this.#progress.findLastIndex(({ at }) => latest.at - at >= WINDOW_MS);
    this.#progress = [...this.#progress.slice(Math.max(0, start)), latest];
    const [first = latest] = this.#progress;
    const elapsedMs = latest.at - first.at;
    // The apply rate cannot be measured if the replicas have applied none of the writes in
    // `#history` during the window. They are then busy with older commits, or with commits that did
    // not come through this gateway.
    if (elapsedMs < MIN_WINDOW_MS || latest.cost <= first.cost) return undefined;
    return (latest.cost - first.cost) / elapsedMs;
  }
}
