import type { EpochLeases } from '../../common/mysql-client/topology/epoch-leases.ts';
import { PACE } from '../../common/mysql-client/topology/pace.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { ConnectionLost, SessionEnded } from '../errors.ts';
import type { GatewayMetrics } from '../monitoring/metrics.ts';
import { everyTick } from '../tick.ts';
import { isReplaced } from './primary.ts';
import { MAX_LAG_MS } from './replicas.ts';

/** The interval at which an idle gateway confirms the primary, ms. */
const CHECK_MS = PACE.tick;
/** How long such a check waits for one replica before it queries all, ms. */
const HEAD_START_MS = 100;

export interface PrimaryGuardOptions {
  readonly topology: Topology;
  readonly epochLeases: EpochLeases;
  readonly metrics: GatewayMetrics;
  readonly holdMs: () => number;
  readonly staleReadMs: () => number;
}

/**
 * Withholds the results of a primary that may have been replaced without this gateway's knowledge.
 * See docs/internals/consistency.md.
 */
export class PrimaryGuard {
  readonly #options: PrimaryGuardOptions;
  #failedChecks = 0;

  constructor(options: PrimaryGuardOptions) {
    this.#options = options;
    everyTick(() => void this.#check());
  }

  /** For how long the gateway has reached a primary of its site that no replica confirms, ms. */
  get unconfirmedMs(): number {
    return this.#failedChecks * CHECK_MS;
  }

  /** Announces a result, so that the lease is renewed while that result is produced. */
  expect(primary: Primary, now: number): void {
    this.#options.epochLeases.of(primary).keep(now);
  }

  /**
   * Decides whether a client may get what the primary has returned until now.
   * @param isWriter false on the read port, which allows stale data
   * @returns undefined if it may. Otherwise a promise that resolves when it may, and rejects with
   * ConnectionLost if there is a later primary, or with SessionEnded after `gateway.holdSeconds`
   */
  confirm(primary: Primary, isWriter: boolean): Promise<void> | undefined {
    const { epochLeases, staleReadMs } = this.#options;
    const time = performance.now() - (isWriter ? 0 : Math.max(MAX_LAG_MS, staleReadMs()));
    return epochLeases.of(primary).covers(time) ? undefined : this.#hold(primary, time);
  }

  async #hold(primary: Primary, time: number): Promise<void> {
    const { topology, epochLeases, metrics, holdMs } = this.#options;
    metrics.held.inc();
    const isCovered = await epochLeases.of(primary).cover(time, holdMs());
    metrics.held.dec();
    if (isCovered) return;
    if (isReplaced(topology, primary.epoch)) throw new ConnectionLost();
    throw new SessionEnded(
      `no replica has confirmed the primary ${primary.pool.member.name} within ${holdMs() / 1000} s`,
      'hold_timeout',
    );
  }

  /** Also keeps the connections to the replicas open, so that no client waits for their logins. */
  async #check(): Promise<void> {
    const primary = this.#options.topology.primary();
    const isUnconfirmed = primary !== undefined && !(await this.#isConfirmed(primary));
    const isOwn = primary?.pool.member.via === undefined;
    this.#failedChecks = isUnconfirmed && isOwn ? this.#failedChecks + 1 : 0;
  }

  async #isConfirmed(primary: Primary): Promise<boolean> {
    const { topology, epochLeases } = this.#options;
    const lease = epochLeases.of(primary);
    const time = performance.now();
    if (lease.covers(time)) return true;
    const { promise: late, resolve } = Promise.withResolvers<void>();
    using _ = setTimeout(resolve, HEAD_START_MS);
    await Promise.race([lease.renewInTurn(), late]);
    if (lease.covers(time)) return true;
    // The replica may have been fenced, and a topology at rest would not see the successor.
    void topology.refresh();
    return await lease.cover(time, time + CHECK_MS - performance.now());
  }
}
