import {
  isOfShard,
  type Details,
  type DashboardEvent,
  type FaultCommand,
  type DashboardCommand,
} from '../protocol.ts';
import type { Platform } from './platforms/platform.ts';
import { actionsOf, type Action } from './scenarios.ts';
import type { ShardAccess } from './test-load.ts';
import { viewOfError } from './view.ts';
import { WatchedStack } from './watched-stack.ts';

const RETRY_MS = 3000;

/**
 * Connects to a shard other than shard 0. `access` is omitted if the dashboard has no test clients.
 * @throws Error when the shard cannot be reached yet. The caller retries.
 */
export type OpenShard = (
  shard: number,
) => Promise<{ readonly platform: Platform; readonly access?: ShardAccess }>;

/** The options of {@link WatchedShards}. */
export interface ShardsOptions {
  readonly open: OpenShard;
  /** Called for every dashboard event of any shard. */
  readonly tell: (news: DashboardEvent) => void;
  /** Called once for each shard other than shard 0, after connecting to it. */
  readonly opened: (shard: number, access: ShardAccess) => void;
}

type FaultsCommand = FaultCommand | Extract<DashboardCommand, { do: 'story' }>;

/**
 * Watches shard 0, which also has the components that all shards share, and each further shard
 * that its status lists.
 */
export class WatchedShards {
  readonly first: WatchedStack;
  readonly #options: ShardsOptions;
  readonly #all = new Map<number, WatchedStack>();
  /** The shards that are open, are being opened, or wait for the next attempt. */
  readonly #tried = new Set<number>([0]);
  #isWatched = false;

  constructor(platform: Platform, options: ShardsOptions) {
    this.#options = options;
    this.first = new WatchedStack(platform, (news) => {
      options.tell(news);
      this.#follow();
    });
    this.#all.set(0, this.first);
  }

  /** Returns the events that give a new viewer the current state. */
  news(): readonly DashboardEvent[] {
    return [...this.#all.values()].flatMap((stack) => stack.news());
  }

  /** Polls until {@link rest} is called. */
  watch(): void {
    this.#isWatched = true;
    for (const stack of this.#all.values()) stack.watch();
  }

  rest(): void {
    this.#isWatched = false;
    for (const stack of this.#all.values()) stack.rest();
  }

  /** Executes a command on the shard that it names. @throws Error with a message for the user */
  async perform(command: Exclude<DashboardCommand, { do: 'load' }>): Promise<void> {
    const { shard = 0 } = command;
    if (command.do === 'back')
      return await this.#homeOf(command.part, shard).bringBack(command.part);
    await Promise.all(
      this.#actionsOf(command).map((action) => this.#homeOf(action.part, shard).strike(action)),
    );
  }

  /**
   * Resolves a command to single faults, without injecting them.
   * @returns the commands with the descriptions that confirm them
   * @throws Error with a message for the user
   */
  plan(command: FaultsCommand): readonly FaultCommand[] {
    const { shard = 0 } = command;
    return this.#actionsOf(command).map(({ part, fault }) => {
      const confirmed = this.#homeOf(part, shard).describe({ part, fault });
      if (confirmed === undefined) throw new Error(`Unknown component ${part}.`);
      return { do: fault, part, shard, confirmed };
    });
  }

  /** @returns undefined for an unknown component or shard */
  async details(part: string, shard: number): Promise<Details | undefined> {
    return await this.#all.get(isOfShard(part) ? shard : 0)?.details(part);
  }

  #stackOf(shard: number): WatchedStack {
    const stack = this.#all.get(shard);
    if (stack !== undefined) return stack;
    throw new Error(`Shard ${shard} does not exist, or cannot be reached yet.`);
  }

  #homeOf(part: string, shard: number): WatchedStack {
    return isOfShard(part) ? this.#stackOf(shard) : this.first;
  }

  /** Selects a scenario's faults among the shared components and those of one shard. */
  #actionsOf(command: FaultsCommand): readonly Action[] {
    if (command.do !== 'story') return [{ part: command.part, fault: command.do }];
    const stack = this.#stackOf(command.shard ?? 0);
    const shared = this.first.parts.filter(({ name }) => !isOfShard(name));
    const own = stack.parts.filter(({ name }) => isOfShard(name));
    const actions = actionsOf(command.story, [...shared, ...own], {
      faults: stack.faults,
      random: Math.random,
      virtualIp: this.first.view?.virtualIp ?? null,
    });
    if (typeof actions === 'string') throw new Error(actions);
    return actions;
  }

  #follow(): void {
    for (const shard of this.first.view?.shards?.keys() ?? [])
      if (!this.#tried.has(shard)) void this.#open(shard);
  }

  async #open(shard: number): Promise<void> {
    const { open, tell, opened } = this.#options;
    this.#tried.add(shard);
    try {
      const { platform, access } = await open(shard);
      const stack = new WatchedStack(platform, tell, shard);
      this.#all.set(shard, stack);
      if (access !== undefined) opened(shard, access);
      if (this.#isWatched) stack.watch();
    } catch (error) {
      tell({ kind: 'status', at: Date.now(), shard, view: viewOfError(error as Error) });
      setTimeout(() => {
        this.#tried.delete(shard);
        this.#follow();
      }, RETRY_MS).unref();
    }
  }
}
