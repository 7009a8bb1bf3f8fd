import type { DashboardEvent, FaultCommand, Mode, DashboardCommand } from '../protocol.ts';
import { Audience } from './access/audience.ts';
import { READ_ONLY, readOnly } from './access/read-only.ts';
import type { Backend } from './backend.ts';
import type { Platform } from './platforms/platform.ts';
import { sharedRecords, type Records } from './records.ts';
import { TestLoad, type EdgeFault, type LoadData } from './test-load.ts';
import { WatchedShards, type OpenShard } from './watched-shards.ts';

/** The mode, with the configuration of the test clients if the mode has any. */
export type Abilities =
  | { readonly mode: 'read-only' }
  | { readonly mode: Exclude<Mode, 'read-only'>; readonly load: LoadData };

/** The options of {@link LiveBackend}. */
export type LiveOptions = Abilities & {
  /**
   * Creates the adapter of shard 0, which calls `edgeBroken` just before it injects a fault into an
   * nginx.
   */
  readonly platformFor: (edgeBroken: (fault: EdgeFault) => void) => Platform;
  readonly openShard: OpenShard;
  readonly records: Records;
};

/** The backend for a running installation. It polls and runs test load only while it has viewers. */
export class LiveBackend implements Backend {
  readonly mode: Mode;
  readonly records: Records;
  readonly #where: Platform['where'];
  readonly #shards: WatchedShards;
  /** The test clients. A read-only dashboard has none. */
  readonly #testLoad: TestLoad | undefined;
  readonly #hasUrls: boolean;
  readonly #listeners = new Set<(news: DashboardEvent) => void>();
  readonly #audience = new Audience(
    () => this.#shards.watch(),
    () => this.#shards.rest(),
  );
  /** The test clients write to the database, so only viewers with the key keep them running. */
  readonly #keyHolders = new Audience(
    () => this.#attend(true),
    () => this.#attend(false),
  );
  #isAttended = false;
  #hasEdge = false;

  constructor(options: LiveOptions) {
    const { mode, records, platformFor, openShard } = options;
    [this.mode, this.records] = [mode, sharedRecords(records)];
    const load = options.mode === 'read-only' ? undefined : options.load;
    const initial = mode === 'demo' ? 'gentle' : 'off';
    this.#testLoad = load && new TestLoad(load, initial, (news) => this.#tell(news));
    this.#hasUrls = (load?.urls.length ?? 0) > 0;
    const restricted = (platform: Platform): Platform =>
      mode === 'read-only' ? readOnly(platform) : platform;
    const first = restricted(platformFor((fault) => this.#testLoad?.edgeBroken(fault)));
    this.#where = first.where;
    this.#shards = new WatchedShards(first, {
      open: async (shard) => {
        const opened = await openShard(shard);
        return { ...opened, platform: restricted(opened.platform) };
      },
      tell: (news) => this.#tell(news),
      opened: (shard, access) => this.#testLoad?.addShard(shard, access),
    });
  }

  readonly join: Backend['join'] = (listen, hasKey) => {
    const leaves = [this.#audience.join(), ...(hasKey ? [this.#keyHolders.join()] : [])];
    this.#listeners.add(listen);
    const hello = { kind: 'hello', at: Date.now(), where: this.#where, mode: this.mode } as const;
    return {
      news: [hello, this.#load(), ...this.#shards.news()],
      leave: () => {
        this.#listeners.delete(listen);
        for (const leave of leaves) leave();
      },
    };
  };

  readonly perform: Backend['perform'] = (command) =>
    this.#perform(command).catch((error: unknown) => (error as Error).message);

  readonly details: Backend['details'] = (part, shard) => this.#shards.details(part, shard);

  /**
   * Stops the test clients and the polling.
   * @param signal aborts the wait for the test clients' rows to be deleted
   */
  async close(signal: AbortSignal): Promise<void> {
    this.#isAttended = false;
    await this.#testLoad?.close(signal);
    this.#shards.rest();
  }

  async #perform(command: DashboardCommand): Promise<readonly FaultCommand[] | undefined> {
    if (this.#testLoad === undefined) throw new Error(READ_ONLY);
    if (command.do === 'load') {
      this.#testLoad.choose(command.load);
      this.#tell(this.#load());
      return undefined;
    }
    if (this.mode !== 'demo' && command.do !== 'back') {
      const plan = this.#shards.plan(command);
      if (command.do === 'story' || command.confirmed !== plan[0]?.confirmed) return plan;
    }
    await this.#shards.perform(command);
    return undefined;
  }

  #attend(isAttended: boolean): void {
    // A load that was requested for earlier viewers must not resume when the page is reopened.
    if (this.mode === 'guarded') this.#testLoad?.choose('off');
    this.#isAttended = isAttended;
    this.#runClients();
    this.#tell(this.#load());
  }

  /** Starts or stops the test clients. They need the HTTP API, which a database-only stack lacks. */
  #runClients(): void {
    if (this.#isAttended && this.#hasEdge && this.#hasUrls) this.#testLoad?.begin();
    else this.#testLoad?.end();
  }

  #load(): DashboardEvent {
    const chosen = this.#isAttended ? this.#testLoad?.news() : undefined;
    return chosen ?? { kind: 'load', at: Date.now(), load: 'off' };
  }

  #tell(news: DashboardEvent): void {
    if (news.kind === 'status' && news.shard === 0) {
      const { parts, virtualIp } = news.view;
      this.#testLoad?.followHolder(virtualIp?.holder ?? null);
      if (!this.#hasEdge && parts.some(({ name }) => name.startsWith('nginx'))) {
        this.#hasEdge = true;
        this.#runClients();
      }
    }
    for (const listen of this.#listeners) listen(news);
  }
}
