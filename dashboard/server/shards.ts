import { setTimeout as sleep } from 'node:timers/promises';
import { isOfShard, type Details, type News, type Order, type Said } from '../protocol.ts';
import type { Platform } from './platform.ts';
import type { ShardAccess } from './proof.ts';
import { actionsOf } from './scenarios.ts';
import { WatchedStack } from './stack.ts';

const POLL_MS = 3000;

/** How a platform finds the shards from 1. */
export interface ShardSource {
  /** Includes shard 0. */
  readonly count: () => Promise<number>;
  /** @throws Error when the shard cannot be reached yet. The call is repeated. */
  readonly open: (shard: number) => Promise<{ platform: Platform; access: ShardAccess }>;
}

/** What {@link WatchedShards} is given besides the platform of shard 0. */
export interface ShardsOptions {
  readonly source: ShardSource;
  /** Called with everything that happens. */
  readonly tell: (news: News) => void;
  /** Called once for each shard from 1. */
  readonly opened: (shard: number, access: ShardAccess) => void;
}

/**
 * All shards of an installation. Each is polled by itself, so one that is down delays no other.
 * Shard 0's stack also has the parts that belong to no shard, and keeps the log of all.
 */
export class WatchedShards {
  readonly first: WatchedStack;
  readonly #options: ShardsOptions;
  readonly #further = new Map<number, WatchedStack>();
  readonly #opening = new Set<number>();
  /** Shards whose failure to open is in the log. */
  readonly #reported = new Set<number>();
  /** Undefined before the first poll. */
  #count: number | undefined;
  #watching: AbortController | undefined;

  constructor(platform: Platform, options: ShardsOptions) {
    this.#options = options;
    this.first = new WatchedStack(platform, (news) => options.tell(this.#ofFirst(news)));
  }

  /** Everything that a dashboard must know to begin with. */
  news(): readonly News[] {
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

  /** Watches until {@link rest}. */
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

  /** @returns why it cannot be done; undefined: it was done */
  async obey(order: Exclude<Order, { do: 'load' }>): Promise<string | undefined> {
    const { shard = 0 } = order;
    if (shard === 0) return await this.first.obey(order);
    const stack = this.#further.get(shard);
    if (stack === undefined) return `Shard ${shard} does not exist, or cannot be reached yet.`;
    if (order.do !== 'story') return await (isOfShard(order.part) ? stack : this.first).obey(order);
    const shared = this.first.parts.filter(({ name }) => !isOfShard(name));
    const actions = actionsOf(order.story, [...shared, ...stack.parts], {
      faults: stack.faults,
      random: Math.random,
      virtualIp: this.first.virtualIp,
    });
    if (typeof actions === 'string') return actions;
    const refusals = await Promise.all([
      this.first.strikeAll(actions.filter(({ part }) => !isOfShard(part))),
      stack.strikeAll(actions.filter(({ part }) => isOfShard(part))),
    ]);
    return refusals.find((why) => why !== undefined);
  }

  /** @returns undefined when there is no such part or shard */
  async details(part: string, shard = 0): Promise<Details | undefined> {
    const stack = shard === 0 || !isOfShard(part) ? this.first : this.#further.get(shard);
    return await stack?.details(part);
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
    const pass = (news: News): void => {
      if (news.kind === 'said') this.first.say(named(shard, news));
      for (const one of ofShard(shard, news)) tell(one);
    };
    this.#opening.add(shard);
    try {
      const { platform, access } = await source.open(shard);
      const stack = new WatchedStack(platform, pass);
      this.#further.set(shard, stack);
      opened(shard, access);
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

  /** With several shards, the log names shard 0, too. An entry about a part begins with its name. */
  #ofFirst(news: News): News {
    if ((this.#count ?? 1) === 1) return news;
    const own = <T extends Said>(said: T): T => (isOfShard(said.text) ? named(0, said) : said);
    if (news.kind === 'hello') return { ...news, log: news.log.map(own) };
    return news.kind === 'said' ? own(news) : news;
  }
}

const named = <T extends Said>(shard: number, said: T): T => ({
  ...said,
  text: `Shard ${shard}: ${said.text}`,
});

/** What a dashboard is told of the news of a shard from 1. */
function ofShard(shard: number, news: News): readonly News[] {
  if (news.kind === 'hello') {
    const { at, faults, hint } = news;
    return [{ kind: 'faults', at, faults, hint, shard }];
  }
  const isOwn = ['parts', 'operator', 'backup', 'fault', 'step'].includes(news.kind);
  return isOwn ? [{ ...news, shard }] : [];
}
