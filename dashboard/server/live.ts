import type { DashboardEvent, Mode, Order } from '../protocol.ts';
import { Audience } from './audience.ts';
import type { Backend } from './backend.ts';
import type { Platform } from './platform.ts';
import { Proof, type EdgeFault, type LoadData, type LoadReport } from './proof.ts';
import { READ_ONLY, readOnly } from './read-only.ts';
import { sharedRecords, type Records } from './records.ts';
import { WatchedShards, type ShardSource } from './shards.ts';

/** The mode, with the configuration of the test clients if the mode has any. */
export type Abilities =
  | { readonly mode: 'read-only' }
  | { readonly mode: Exclude<Mode, 'read-only'>; readonly load: LoadData };

/** The options of {@link LiveBackend}. */
export type LiveOptions = Abilities & {
  /**
   * Creates the platform adapter, which calls `edgeBroken` just before it injects a fault into an
   * nginx.
   */
  readonly platformFor: (edgeBroken: (fault: EdgeFault) => void) => Platform;
  /** Discovers the other shards. */
  readonly source: ShardSource;
  readonly records: Records;
};

/** The backend for a running installation. It polls and runs test load only while it has viewers. */
export class LiveBackend implements Backend {
  readonly mode: Mode;
  readonly records: Records;
  readonly #shards: WatchedShards;
  /** The test clients. A read-only dashboard has none. */
  readonly #proof: Proof | undefined;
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
  #isLoaded = false;

  constructor(options: LiveOptions) {
    const { mode, records, platformFor, source } = options;
    [this.mode, this.records] = [mode, sharedRecords(records)];
    const load = options.mode === 'read-only' ? undefined : options.load;
    const initial = mode === 'demo' ? 'gentle' : 'off';
    this.#proof = load && new Proof(load, initial, (message) => this.#report(message));
    this.#hasUrls = (load?.urls.length ?? 0) > 0;
    const restricted = (platform: Platform): Platform =>
      mode === 'read-only' ? readOnly(platform) : platform;
    const open: ShardSource['open'] = async (shard) => {
      const opened = await source.open(shard);
      return { ...opened, platform: restricted(opened.platform) };
    };
    const first = restricted(platformFor((fault) => this.#proof?.edgeBroken(fault)));
    this.#shards = new WatchedShards(first, {
      source: { count: source.count, open },
      tell: (news) => this.#tell(news),
      opened: (shard, access) => this.#proof?.addShard(shard, access),
    });
  }

  readonly join: Backend['join'] = (listen, hasKey) => {
    const leaves = [this.#audience.join(), ...(hasKey ? [this.#keyHolders.join()] : [])];
    this.#listeners.add(listen);
    // The load comes right after the hello, so that no frame assumes a load that does not run.
    const news = this.#shards
      .news()
      .flatMap((one) => (one.kind === 'hello' ? [{ ...one, mode: this.mode }, this.#load()] : one));
    return {
      news,
      leave: () => {
        this.#listeners.delete(listen);
        for (const leave of leaves) leave();
      },
    };
  };

  readonly obey = async (order: Order): ReturnType<Backend['obey']> => {
    if (this.#proof === undefined) return READ_ONLY;
    if (order.do === 'load') {
      this.#proof.choose(order.load);
      this.#tell(this.#load());
      return undefined;
    }
    if (this.mode !== 'demo' && order.do !== 'back') {
      // Without viewers, nothing is polled, so the target's role would be stale.
      if (!this.#isAttended) return 'Open the dashboard before you inject a fault.';
      const plan = this.#shards.plan(order);
      if (typeof plan === 'string' || order.do === 'story') return plan;
      if (order.confirmed !== plan[0]?.confirmed) return plan;
    }
    return await this.#shards.obey(order);
  };

  readonly details: Backend['details'] = (part, shard) => this.#shards.details(part, shard);

  /**
   * Stops the test clients and the polling.
   * @param signal aborts the wait for the test clients' rows to be deleted
   */
  async close(signal: AbortSignal): Promise<void> {
    this.#isAttended = false;
    await this.#proof?.close(signal);
    this.#shards.rest();
  }

  #attend(isAttended: boolean): void {
    // A load that was requested for earlier viewers must not resume when the page is reopened.
    if (this.mode === 'guarded') this.#proof?.choose('off');
    this.#isAttended = isAttended;
    this.#followEdge();
    this.#tell(this.#load());
  }

  /**
   * Starts or stops the test clients. They need the HTTP API, which a database-only stack lacks.
   */
  #followEdge(): void {
    const isWanted = this.#isAttended && this.#shards.first.hasEdge && this.#hasUrls;
    if (isWanted === this.#isLoaded) return;
    this.#isLoaded = isWanted;
    if (isWanted) this.#proof?.begin();
    else this.#proof?.end();
  }

  #load(): DashboardEvent {
    return (
      (this.#isAttended ? this.#proof?.news() : undefined) ?? {
        kind: 'load',
        at: Date.now(),
        load: 'off',
      }
    );
  }

  #tell(news: DashboardEvent): void {
    if (news.kind === 'virtual-ip') this.#proof?.followHolder(news.virtualIp?.holder ?? null);
    if (news.kind === 'parts') this.#followEdge();
    for (const listen of this.#listeners) listen(news);
  }

  /** Forwards a report from the test clients to the event stream or the event log. */
  #report(message: LoadReport): void {
    const stack = this.#shards.first;
    const at = Date.now();
    switch (message.kind) {
      case 'traffic':
        return this.#tell(message);
      case 'verdict':
        return this.#tell({ kind: 'verdict', at, verdict: message.verdict });
      case 'refused':
        stack.say({ at, sign: 'cut', text: 'The test load was turned off', more: '' });
        return this.#tell(this.#load());
      case 'wrong':
        return stack.say({ at, sign: 'dead', text: message.text, more: message.more });
      default:
        return message satisfies never;
    }
  }
}
