import { setTimeout as sleep } from 'node:timers/promises';
import {
  isOfShard,
  type Details,
  type DashboardEvent,
  type FaultOrder,
  type Order,
  type Said,
  type Scenario,
} from '../protocol.ts';
import type { Platform } from './platform.ts';
import type { ShardAccess } from './proof.ts';
import { actionsOf, type Action } from './scenarios.ts';
import { WatchedStack } from './stack.ts';

const POLL_MS = 3000;

/** Discovers and connects to the shards other than shard 0. */
export interface ShardSource {
  /** Returns the number of shards, including shard 0. */
  readonly count: () => Promise<number>;
  /**
   * Connects to a shard.
   * @throws Error when the shard cannot be reached yet. The caller retries.
   */
  readonly open: (shard: number) => Promise<{
    readonly platform: Platform;
    /** Omitted if the dashboard has no test clients. */
    readonly access?: ShardAccess;
  }>;
}

/** The options of {@link WatchedShards}. */
export interface ShardsOptions {
  readonly source: ShardSource;
  /** Called for every dashboard event of any shard. */
  readonly tell: (news: DashboardEvent) => void;
  /** Called once for each shard other than shard 0, after connecting to it. */
  readonly opened: (shard: number, access: ShardAccess) => void;
}

/**
 * Watches all shards of an installation. Each is polled independently, so a failed shard does not
 * delay the others. The watcher of shard 0 also holds the components that all shards share, and the
 * combined event log.
 */
export class WatchedShards {
  readonly first: WatchedStack;
  readonly #options: ShardsOptions;
  readonly #further = new Map<number, WatchedStack>();
  readonly #opening = new Set<number>();
  /** The shards whose connection failure has already been logged. */
  readonly #reported = new Set<number>();
  /** The number of shards, or undefined before the first poll. */
  #count: number | undefined;
  #watching: AbortController | undefined;

  constructor(platform: Platform, options: ShardsOptions) {
    this.#options = options;
    this.first = new WatchedStack(platform, (news) => options.tell(this.#ofFirst(news)));
  }

  /** Returns the events that give a new viewer the current state. */
  news(): readonly DashboardEvent[] {
    const further = [...this.#further].flatMap(([shard, stack]) =>
      stack.news().flatMap((news) => ofShard(shard, news)),
    );
    const count = this.#count ?? 1;
    return [
      ...this.first.news().map((news) => this.#ofFirst(news)),
      ...(count > 1 ? [{ kind: 'shards', at: Date.now(), count } as const] : []),
      ...further,
    ];
  }

  /** Polls until {@link rest} is called. */
  watch(): void {
    if (this.#watching !== undefined) return;
    this.#watching = new AbortController();
    for (const stack of [this.first, ...this.#further.values()]) stack.watch();
    void this.#follow(this.#watching.signal);
  }

  rest(): void {
    this.#watching?.abort();
    this.#watching = undefined;
    for (const stack of [this.first, ...this.#further.values()]) stack.rest();
  }

  /**
   * Executes a command from the dashboard on the shard that the command names.
   * @returns the error message, or undefined on success
   */
  async obey(order: Exclude<Order, { do: 'load' }>): Promise<string | undefined> {
    const { shard = 0 } = order;
    if (shard === 0) return await this.first.obey(order);
    const stack = this.#further.get(shard);
    if (stack === undefined) return unreachable(shard);
    if (order.do !== 'story') return await (isOfShard(order.part) ? stack : this.first).obey(order);
    const actions = this.#actionsOf(order.story, stack);
    if (typeof actions === 'string') return actions;
    const refusals = await Promise.all([
      this.first.strikeAll(actions.filter(({ part }) => !isOfShard(part))),
      stack.strikeAll(actions.filter(({ part }) => isOfShard(part))),
    ]);
    return refusals.find((why) => why !== undefined);
  }

  /**
   * Resolves a command to single faults, without injecting them.
   * @returns the commands with the descriptions that confirm them, or an error message
   */
  plan(order: FaultOrder | Extract<Order, { do: 'story' }>): readonly FaultOrder[] | string {
    const { shard = 0 } = order;
    const stack = shard === 0 ? this.first : this.#further.get(shard);
    if (stack === undefined) return unreachable(shard);
    const actions =
      order.do === 'story'
        ? this.#actionsOf(order.story, stack)
        : [{ part: order.part, fault: order.do }];
    if (typeof actions === 'string') return actions;
    const orders: FaultOrder[] = [];
    for (const { part, fault } of actions) {
      const confirmed = (isOfShard(part) ? stack : this.first).describe({ part, fault });
      if (confirmed === undefined) return `Unknown component ${part}.`;
      orders.push({ do: fault, part, shard, confirmed });
    }
    return orders;
  }

  /**
   * Returns the details that the dashboard shows for a component.
   * @returns undefined for an unknown component or shard
   */
  async details(part: string, shard = 0): Promise<Details | undefined> {
    const stack = shard === 0 || !isOfShard(part) ? this.first : this.#further.get(shard);
    return await stack?.details(part);
  }

  /** Selects a scenario's faults among the shared components and those of one shard. */
  #actionsOf(scenario: Scenario, stack: WatchedStack): readonly Action[] | string {
    const shared = this.first.parts.filter(({ name }) => !isOfShard(name));
    const own = stack.parts.filter(({ name }) => isOfShard(name));
    return actionsOf(scenario, [...shared, ...own], {
      faults: stack.faults,
      random: Math.random,
      virtualIp: this.first.virtualIp,
    });
  }

  async #follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const count = await this.#options.source.count().catch(() => undefined);
      if (signal.aborted) return;
      if (count !== undefined) this.#grow(count);
      for (let shard = 1; shard < (this.#count ?? 1); shard += 1) void this.#open(shard);
      await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
    }
  }

  #grow(count: number): void {
    const before = this.#count;
    const at = Date.now();
    this.#count = Math.max(count, before ?? 1);
    if (count <= (before ?? 1)) return;
    this.#options.tell({ kind: 'shards', at, count });
    for (let shard = before ?? count; shard < count; shard += 1) {
      this.first.say({ at, sign: 'yes', text: `Shard ${shard} was added`, more: '' });
    }
  }

  async #open(shard: number): Promise<void> {
    if (this.#further.has(shard) || this.#opening.has(shard)) return;
    const { source, tell, opened } = this.#options;
    const pass = (news: DashboardEvent): void => {
      if (news.kind === 'said') this.first.say(named(shard, news));
      for (const one of ofShard(shard, news)) tell(one);
    };
    this.#opening.add(shard);
    try {
      const { platform, access } = await source.open(shard);
      const stack = new WatchedStack(platform, pass);
      this.#further.set(shard, stack);
      if (access !== undefined) opened(shard, access);
      for (const news of stack.news()) pass(news);
      if (this.#watching !== undefined) stack.watch();
    } catch (error) {
      if (this.#reported.has(shard)) return;
      this.#reported.add(shard);
      const text = `Shard ${shard} cannot be reached yet`;
      this.first.say({ at: Date.now(), sign: 'cut', text, more: (error as Error).message });
    } finally {
      this.#opening.delete(shard);
    }
  }

  /**
   * If there are several shards, prefixes "Shard 0" to the log entries about shard 0. An entry is
   * about shard 0 if its text starts with the name of a per-shard component.
   */
  #ofFirst(news: DashboardEvent): DashboardEvent {
    if ((this.#count ?? 1) === 1) return news;
    const own = <T extends Said>(said: T): T => (isOfShard(said.text) ? named(0, said) : said);
    if (news.kind === 'hello') return { ...news, log: news.log.map(own) };
    return news.kind === 'said' ? own(news) : news;
  }
}

const unreachable = (shard: number): string =>
  `Shard ${shard} does not exist, or cannot be reached yet.`;

const named = <T extends Said>(shard: number, said: T): T => ({
  ...said,
  text: `Shard ${shard}: ${said.text}`,
});

/**
 * Adds the shard number to a dashboard event from a shard other than shard 0. Drops events that are
 * not specific to a shard.
 */
function ofShard(shard: number, news: DashboardEvent): readonly DashboardEvent[] {
  if (news.kind === 'hello') {
    const { at, faults, hint } = news;
    return [{ kind: 'faults', at, faults, hint, shard }];
  }
  const isOwn = ['parts', 'operator', 'backup', 'fault', 'step'].includes(news.kind);
  return isOwn ? [{ ...news, shard }] : [];
}
