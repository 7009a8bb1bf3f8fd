import { setTimeout as sleep } from 'node:timers/promises';
import type { Log } from '../../common/mysql-client/log.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import { FairShare, TICK_MS, type Charge } from '../decide/fair-share.ts';
import { WriteLimit } from '../decide/write-limit.ts';
import type { GatewayMetrics } from '../monitoring/metrics.ts';
import { readPositions } from './positions.ts';

const POLL_MS = 250;
/** The replicas are no longer polled after this long without a commit. */
const IDLE_MS = 10_000;

interface Options {
  readonly shard: number;
  readonly topology: Topology;
  readonly metrics: GatewayMetrics;
  readonly log: Log;
  /**
   * The time within which a replica should be able to take over as primary. 0 turns flow control
   * off.
   */
  readonly targetMs: () => number;
}

interface Waiter {
  readonly resolve: () => void;
  readonly isInterrupted: () => boolean;
}

/**
 * Throttles writers by delaying the responses to their commits while all replicas of a shard lag.
 * None of holdfast's guarantees depends on flow control.
 */
export class FlowControl {
  readonly #options: Options;
  readonly #share = new FairShare<Waiter>();
  #limit = new WriteLimit();
  #cost = 0;
  #committedAt = 0;
  #isPolling = false;
  #isThrottling = false;

  constructor(options: Options) {
    this.#options = options;
    let epoch: number | undefined;
    options.topology.onChange(() => {
      const current = options.topology.primary()?.epoch ?? epoch;
      if (current !== epoch) [epoch, this.#limit] = [current, new WriteLimit()];
    });
    this.#report(0);
  }

  /** Records a commit's cost, and starts or continues polling the replicas. */
  record(cost: number): void {
    this.#cost += cost;
    this.#committedAt = performance.now();
    if (!this.#isPolling && this.#options.targetMs() > 0) void this.#pollWhileUsed();
  }

  /**
   * Delays the response to a commit while writes are throttled. Returns undefined if no delay is
   * needed.
   */
  delay(charge: Charge, isInterrupted: () => boolean): Promise<void> | undefined {
    const limit = this.#limit.value;
    if (limit === undefined || isInterrupted() || this.#share.admits(charge, limit))
      return undefined;
    return new Promise((resolve) => this.#share.add({ resolve, isInterrupted }, charge.cost));
  }

  async #pollWhileUsed(): Promise<void> {
    const { topology, targetMs } = this.#options;
    this.#isPolling = true;
    while (performance.now() - this.#committedAt < IDLE_MS && targetMs() > 0) {
      const limit = this.#limit;
      const target = targetMs();
      const sample = { at: performance.now(), cost: this.#cost };
      limit.update({ ...sample, positions: await readPositions(topology.replicas()) }, target);
      if (this.#limit.value !== undefined && !this.#isThrottling) void this.#throttle();
      await sleep(POLL_MS, undefined, { ref: false });
    }
    [this.#isPolling, this.#limit] = [false, new WriteLimit()];
  }

  async #throttle(): Promise<void> {
    const { log } = this.#options;
    this.#isThrottling = true;
    log.info({}, 'Flow control is throttling writes, because no replica keeps up');
    let last = performance.now();
    while (this.#limit.value !== undefined) {
      const elapsedMs = performance.now() - last;
      last += elapsedMs;
      this.#report(elapsedMs);
      for (const { resolve } of this.#share.advance(elapsedMs, this.#limit.value)) resolve();
      this.#release(({ isInterrupted }) => isInterrupted());
      await sleep(TICK_MS);
    }
    this.#release(() => true);
    this.#isThrottling = false;
    this.#report(0);
    log.info({}, 'Flow control has stopped throttling writes');
  }

  #release(isDue: (waiter: Waiter) => boolean): void {
    for (const waiter of this.#share.waiting.keys().filter(isDue)) {
      this.#share.waiting.delete(waiter);
      waiter.resolve();
    }
  }

  #report(elapsedMs: number): void {
    const { metrics, shard } = this.#options;
    const { size } = this.#share.waiting;
    metrics.throttling.set({ shard }, Number(this.#isThrottling));
    metrics.throttledSessions.set({ shard }, size);
    metrics.throttledSeconds.inc({ shard }, (size * elapsedMs) / 1000);
  }
}
