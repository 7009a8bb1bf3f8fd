import type {
  Member,
  MemberPool,
  Target,
} from '../../common/mysql-client/connections/connections.ts';
import type { EpochLeases } from '../../common/mysql-client/topology/epoch-leases.ts';
import {
  type Primary,
  type Standby,
  type Topology,
  WatchedTopology,
} from '../../common/mysql-client/topology/topology.ts';
import { POOL_SIZE, untilChange } from '../members/primary.ts';
import { TunnelClient, type TunnelClientOptions } from './tunnel-client.ts';

/** How often a wait checks its signal while the only primary is one of an earlier epoch. */
const STALE_MS = 250;

export interface WritableSiteOptions extends TunnelClientOptions {
  readonly epochLeases: EpochLeases;
  /** The gateway's own login for a member of either site. */
  readonly targetOf: (member: Member) => Target;
}

/**
 * The members of whichever site accepts writes. The sites share one sequence of epochs, so to the
 * rest of the gateway a switch is a failover. Without another site, this is the site's own topology.
 */
export class WritableSite implements Topology {
  readonly #options: WritableSiteOptions;
  readonly #onLeaving: () => void;
  readonly #own: Topology;
  readonly #listeners = new Set<() => void>();
  /** Defined from when this site is seen to be a standby until it has a primary. */
  #link: { readonly tunnel: TunnelClient; readonly end: AbortController } | undefined;
  #other: Topology | undefined;
  /** The epoch of the last primary, on either site. */
  #epoch = 0;
  #lostAt = -Infinity;

  /** @param onLeaving called when the connections to the other site should be reopened */
  constructor(options: WritableSiteOptions, onLeaving: () => void) {
    this.#onLeaving = onLeaving;
    this.#options = options;
    this.#own = options.topology;
    this.#own.onChange(() => {
      this.#followRole();
      this.#changed();
    });
  }

  /** Whether this site is a standby whose last attempt to reach the other has failed. */
  get isCutOff(): boolean {
    return (this.#link?.tunnel.problem ?? '') !== '';
  }

  /** See {@link TunnelClient.lostAt}. */
  get lostAt(): number {
    return Math.max(this.#lostAt, this.#link?.tunnel.lostAt ?? -Infinity);
  }

  primary(): Primary | undefined {
    const primary = this.#current.primary();
    return primary !== undefined && primary.epoch >= this.#epoch ? primary : undefined;
  }

  refresh(): Promise<void> | undefined {
    return this.#current.refresh();
  }

  isCurrent(): boolean {
    return this.#current.isCurrent();
  }

  replicas(): readonly MemberPool[] {
    return this.#current.replicas();
  }

  /** Includes a standby's own members, which have the sessions of its read port. */
  lastResort(): readonly MemberPool[] {
    return [...(this.#other?.lastResort() ?? []), ...this.#own.lastResort()];
  }

  /** Always empty: a standby member can lack what a client has seen on the other site. */
  standbys(): readonly Standby[] {
    return [];
  }

  poolOf(name: string): MemberPool | undefined {
    return this.#own.poolOf(name) ?? this.#other?.poolOf(name);
  }

  async waitForPrimary(signal: AbortSignal): Promise<Primary> {
    while (this.primary() === undefined) {
      const changed = new AbortController();
      const stop = this.onChange(() => changed.abort());
      const ended = AbortSignal.any([signal, changed.signal]);
      const found = await this.#current.waitForPrimary(ended).catch(stop).finally(stop);
      signal.throwIfAborted();
      if (found && found.epoch < this.#epoch) await untilChange(this, STALE_MS);
    }
    return await this.#current.waitForPrimary(signal);
  }

  suspect(primary: Primary, symptom: 'slow' | 'failed'): void {
    this.#current.suspect(primary, symptom);
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  get #current(): Topology {
    return this.#other ?? this.#own;
  }

  #changed(): void {
    this.#epoch = this.primary()?.epoch ?? this.#epoch;
    for (const listener of this.#listeners) listener();
  }

  #followRole(): void {
    if ((this.#own.primary()?.epoch ?? -1) >= this.#epoch) {
      this.#lostAt = this.lostAt;
      this.#link?.end.abort();
      this.#link = this.#other = undefined;
    } else if (this.#link === undefined && this.#own.standbys().length > 0) {
      const end = new AbortController();
      this.#link = { tunnel: new TunnelClient(this.#options, this.#onLeaving, end.signal), end };
      this.#watchOther(this.#link.tunnel, end.signal).catch((error: Error) => {
        if (!end.signal.aborted)
          this.#options.siteLog.error({ cause: error.message }, 'Cannot forward to the other site');
      });
    }
  }

  async #watchOther(tunnel: TunnelClient, end: AbortSignal): Promise<void> {
    const { targetOf, epochLeases, siteLog: log } = this.#options;
    const targets = (await tunnel.open()).map(targetOf);
    end.throwIfAborted();
    const other = new WatchedTopology({ targets, poolSize: POOL_SIZE, log });
    const removeLeases = epochLeases.addSite(other, targets);
    const stopListening = other.onChange(() => this.#changed());
    end.addEventListener('abort', () => {
      stopListening();
      removeLeases();
      void other.stop();
    });
    this.#other = other;
    this.#changed();
  }
}
