import { setTimeout as sleep } from 'node:timers/promises';
import type { OperatorView } from '../../operator/view.ts';
import type { DashboardEvent, Details, Fault, Part, View } from '../protocol.ts';
import { FAULTS } from '../words.ts';
import { factsOf } from './facts.ts';
import { GatewayWatch } from './gateway-watch.ts';
import { logOf } from './log.ts';
import type { Platform } from './platforms/platform.ts';
import type { Action } from './scenarios.ts';
import { viewOf, viewOfError } from './view.ts';

/** The pauses between polls in milliseconds: `lively` for a while after a change, or else `calm`. */
const PAUSES = {
  machine: { calm: 1000, lively: 200 },
  kubernetes: { calm: 2000, lively: 500 },
} as const;
const LIVELY_MS = 5000;
/** A lively pause is at least this multiple of the last poll, so as not to slow a failover down. */
const BACKOFF = 3;
/** While a poll takes longer than this, the state is unknown. */
const STALE_MS = 10_000;

/** What distinguishes one state from another, without the figures that always change. */
const outlineOf = (view: View | undefined): string =>
  JSON.stringify([view?.headline.state, view?.parts.map(({ role, state }) => [role, state])]);

/** Polls the status of one shard, publishes it when it changes, and injects faults. */
export class WatchedStack {
  readonly #platform: Platform;
  readonly #tell: (news: DashboardEvent) => void;
  readonly #shard: number;
  readonly #gateway = new GatewayWatch();
  /** The last published event of each kind. */
  readonly #latest = new Map<string, DashboardEvent>();
  #operator: OperatorView | null = null;
  #watching: AbortController | undefined;
  #livelyUntil = 0;
  /** Aborted to end the pauses between polls early. */
  #pauses = new AbortController();

  /** Polling starts only when {@link watch} is called. */
  constructor(platform: Platform, tell: (news: DashboardEvent) => void, shard = 0) {
    [this.#platform, this.#tell, this.#shard] = [platform, tell, shard];
  }

  /** Returns the events that give a new viewer the current state. */
  news(): readonly DashboardEvent[] {
    return [...this.#latest.values()];
  }

  /** Undefined until the first poll has ended. */
  get view(): View | undefined {
    const latest = this.#latest.get('status');
    return latest?.kind === 'status' ? latest.view : undefined;
  }

  get parts(): readonly Part[] {
    return this.view?.parts ?? [];
  }

  get faults(): readonly Fault[] {
    return this.#platform.faults;
  }

  /** Polls until {@link rest} is called. */
  watch(): void {
    if (this.#watching !== undefined) return;
    const { signal } = (this.#watching = new AbortController());
    void this.#repeat(signal, () => this.#pollStatus(signal));
    // The history and the gateways of shard 0 are those of the whole installation.
    if (this.#shard > 0) return;
    void this.#repeat(signal, async () => {
      const entries = logOf((await this.#platform.events()).events);
      this.#publish({ kind: 'log', at: Date.now(), entries }, signal);
    });
    void this.#repeat(signal, async () => {
      const gateway = this.#gateway.update(await this.#platform.gateway());
      this.#publish({ kind: 'gateway', at: Date.now(), gateway }, signal);
    });
  }

  /** Stops polling, and forgets the state, which would be stale for the next viewer. */
  rest(): void {
    this.#watching?.abort();
    this.#watching = undefined;
    this.#latest.clear();
  }

  /**
   * Describes a fault for its confirmation. The description changes with the target's role and pod,
   * so a confirmation for a replica does not apply once that member is the primary.
   * @returns undefined for an unknown component
   */
  describe({ part, fault }: Action): string | undefined {
    const role = this.parts.find(({ name }) => name === part)?.role;
    if (role === undefined) return undefined;
    const target = role === null ? part : `${part} (${role})`;
    return `${FAULTS[fault].verb} ${target}: ${this.#platform.placeOf?.(part) ?? 'on this machine'}`;
  }

  /** @throws Error with a message for the user */
  async strike({ part, fault }: Action): Promise<void> {
    if (!this.parts.some(({ name }) => name === part))
      throw new Error(`Unknown component ${part}.`);
    const { faults, hint } = this.#platform;
    if (!faults.includes(fault === 'pause' ? 'freeze' : fault))
      throw new Error(hint || `The fault ${fault} is not available on this platform.`);
    if (fault === 'pause' && this.view?.virtualIp?.nodes.some(({ name }) => name === part) !== true)
      throw new Error(`${part} has no keepalived to be paused with. Freeze it instead.`);
    await this.#platform.strike(part, fault);
    this.#tell({ kind: 'fault', at: Date.now(), shard: this.#shard, part, fault });
    this.#hurry();
  }

  /** @throws Error with a message for the user */
  async bringBack(part: string): Promise<void> {
    await this.#platform.bringBack(part);
    this.#hurry();
  }

  /** Fetches a component's diagnostic details. Undefined for an unknown component. */
  async details(name: string): Promise<Details | undefined> {
    const details = await this.#platform.details(name);
    return details && { ...details, facts: [...details.facts, ...factsOf(name, this.#operator)] };
  }

  #hurry(): void {
    this.#livelyUntil = performance.now() + LIVELY_MS;
    this.#pauses.abort();
    this.#pauses = new AbortController();
  }

  async #repeat(signal: AbortSignal, poll: () => Promise<void>): Promise<void> {
    const { calm, lively } = PAUSES[this.#platform.where];
    while (!signal.aborted) {
      const began = performance.now();
      await poll().catch(() => undefined);
      const ended = performance.now();
      const livelyMs = Math.min(calm, Math.max(lively, (ended - began) * BACKOFF));
      const pauseMs = ended < this.#livelyUntil ? livelyMs : calm;
      await sleep(pauseMs, undefined, { signal: this.#pauses.signal }).catch(() => undefined);
    }
  }

  async #pollStatus(signal: AbortSignal): Promise<void> {
    const { faults, hint, observe } = this.#platform;
    const show = (view: View): void => {
      const hasChanged = this.view !== undefined && outlineOf(view) !== outlineOf(this.view);
      const shard = this.#shard;
      this.#publish({ kind: 'status', at: Date.now(), shard, view, faults, hint }, signal);
      if (hasChanged) this.#hurry();
    };
    const late = `Reading the status takes more than ${STALE_MS / 1000} s.`;
    const timer = setTimeout(() => show(viewOfError(new Error(late))), STALE_MS).unref();
    try {
      const observed = await observe();
      this.#operator = observed.status.operator;
      show(viewOf(observed));
    } catch (error) {
      show(viewOfError(error as Error));
    } finally {
      clearTimeout(timer);
    }
  }

  #publish(event: DashboardEvent, signal: AbortSignal): void {
    const before = { ...this.#latest.get(event.kind), at: event.at };
    if (signal.aborted || JSON.stringify(event) === JSON.stringify(before)) return;
    this.#latest.set(event.kind, event);
    this.#tell(event);
  }
}
