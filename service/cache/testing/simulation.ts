import { pino } from 'pino';
import type { MemberPool, Primary, Topology } from '../../../common/mysql-client/index.ts';
import { Reader } from '../../../common/mysql-client/topology/read-routing.ts';
import { Feed } from '../feed.ts';
import { type PageRead, type PageStore, Pages, type ReadContext } from '../pages.ts';
import { MysqlModel, REPLICAS, type State, type Weakness } from './mysql-model.ts';
import { fillOf, pageOf, someKey } from './properties.ts';
import { VirtualTime } from './virtual-time.ts';

/** The result of one simulation run. */
export interface Ending {
  /** A description of each response that was staler than the cache guarantees. */
  readonly wrong: readonly string[];
  /** Event counts, by name. */
  readonly counts: Readonly<Record<string, number>>;
}

const PROCESSES = ['web-0', 'web-1', 'web-2'];
const CLIENTS = ['ann', 'bob', 'eve', 'joe'];
const LENGTH_MS = 20_000;
/** The allowed staleness of a response, excluding nginx's cache. */
const ALLOWED_MS = 1000;
/** Maximum interval between a process's topology polls. */
const POLL_MS = 500;
/** Each process in turn receives no reads for this long, so that its change feed becomes idle. */
const QUIET_MS = 7000;
const SILENT = pino({ level: 'silent' });

/** One process's view of the cluster topology. */
class TopologyModel implements Topology {
  /** Whether the process is partitioned from every member except its last known primary. */
  isIsolated = false;
  readonly #name: string;
  readonly #mysql: MysqlModel;
  readonly #time: VirtualTime;
  readonly #weakness: Weakness;
  readonly #listeners = new Set<() => void>();
  readonly #replicas: readonly MemberPool[];
  #primary: Primary | undefined;
  #polledAt = -Infinity;

  constructor(name: string, mysql: MysqlModel, time: VirtualTime, weakness: Weakness) {
    this.#name = name;
    this.#mysql = mysql;
    this.#time = time;
    this.#weakness = weakness;
    const isCut = (): boolean => this.isIsolated;
    this.#replicas = Array.from({ length: REPLICAS }, (_, index) =>
      mysql.replicaPool(name, index, isCut),
    );
    this.#poll();
  }

  primary(): Primary | undefined {
    return this.#primary;
  }

  refresh(): undefined {}

  isCurrent(): boolean {
    if (this.#weakness === 'deposed primaries are believed') return true;
    return this.#primary !== undefined && this.#time.now() - this.#polledAt <= 1000;
  }

  replicas(): readonly MemberPool[] {
    return this.#primary === undefined ? [] : this.#replicas;
  }

  poolOf(): undefined {
    return undefined;
  }

  lastResort(): readonly MemberPool[] {
    return this.#replicas;
  }

  standbys(): readonly never[] {
    return [];
  }

  waitForPrimary(): Promise<Primary> {
    return Promise.reject(new Error('The cache does not wait'));
  }

  suspect(): void {}

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #poll(): void {
    if (!this.isIsolated) {
      this.#polledAt = this.#time.now();
      this.#found(this.#mysql.epoch);
    }
    this.#time.after(this.#time.random() * POLL_MS, () => this.#poll(), this.#name);
  }

  #found(epoch: number | undefined): void {
    if (this.#primary?.epoch === epoch) return;
    const pool: MemberPool | undefined =
      epoch === undefined ? undefined : this.#mysql.primaryPool(this.#name, epoch, () => false);
    const refuse = (): Promise<never> => Promise.reject(new Error('The model has no purge'));
    const writes = { use: refuse, run: refuse };
    const serverUuid = `server-of-${epoch}`;
    this.#primary = pool && { epoch: epoch ?? 0, serverUuid, pool, writes };
    for (const listener of this.#listeners) listener();
  }
}

/**
 * A model of the Redis cache that responds late or not at all, loses entries, and returns stale
 * entries.
 */
class StoreModel implements PageStore {
  readonly #time: VirtualTime;
  #pages = new Map<string, string>();
  #backup = new Map<string, string>();

  constructor(time: VirtualTime) {
    this.#time = time;
  }

  get(key: string): Promise<string | undefined> {
    const isLate = this.#time.random() < 0.05;
    return new Promise((resolve) => {
      this.#time.after(isLate ? 20 : this.#time.random() * 3, () =>
        resolve(isLate ? undefined : this.#pages.get(key)),
      );
    });
  }

  put(key: string, text: string): void {
    const ms = this.#time.random() * (this.#time.random() < 0.9 ? 3 : 2000);
    this.#time.after(ms, () => this.#pages.set(key, text));
  }

  /** Simulates a failover to a lagging Redis replica, or a flush. */
  failover(): void {
    this.#pages = this.#time.random() < 0.7 ? this.#backup : new Map();
    this.#backup = new Map(this.#pages);
  }
}

/** The cache components of one service process. */
interface Web {
  readonly name: string;
  readonly topology: TopologyModel;
  readonly pages: Pages;
  /** The in-process cache: the last response for each key. */
  readonly kept: Map<string, PageRead>;
}

/**
 * Simulates the caches of three processes against models of MySQL and Redis in virtual time, with
 * concurrent clients and random faults. The run is deterministic for a given seed.
 */
export async function play(seed: number, weakness: Weakness = 'none'): Promise<Ending> {
  const time = new VirtualTime(seed);
  const counts: Record<string, number> = {};
  const count = (what: string): void => void (counts[what] = (counts[what] ?? 0) + 1);
  const mysql = new MysqlModel(time, weakness);
  const store = new StoreModel(time);
  const webs = PROCESSES.map((name): Web => {
    const topology = new TopologyModel(name, mysql, time, weakness);
    const clock = time.clockOf(name);
    const feed = new Feed({
      tables: [{ table: 'property', order: 'ROW.place' }],
      topology,
      acknowledgments: 1,
      clock,
      log: SILENT,
    });
    const metrics = {
      hit: (where: string) => count(`hit: ${where}`),
      filled: (source: string) => count(`filled: ${source}`),
    };
    void feed.follow();
    const reader = new Reader(topology, clock);
    const pages = new Pages({ feed, reader, store, ttlS: 3600, clock, metrics });
    return { name, topology, pages, kept: new Map() };
  });
  const wrong: string[] = [];
  for (const client of CLIENTS) void new Client(client, { time, mysql, webs, count, wrong }).live();
  breakThings({ time, mysql, store, webs, count });
  await time.runUntil(LENGTH_MS);
  return { wrong, counts };
}

/** Mimics the in-process response cache, which serves a previous response while it is fresh. */
async function responseOf(
  { pages, kept }: Web,
  key: string,
  context: ReadContext,
): Promise<PageRead> {
  const before = kept.get(key);
  const state = before && (await pages.check(before, context));
  if (before !== undefined && state === 'current') return { ...before, source: 'cache' };
  if (before !== undefined && state === 'may be old') return { ...before, freshness: 'no-primary' };
  const page = await pages.read(key, fillOf(key), context);
  if (page.freshness === undefined) kept.set(key, page);
  return page;
}

interface Scene {
  readonly time: VirtualTime;
  readonly mysql: MysqlModel;
  readonly webs: readonly Web[];
  readonly count: (what: string) => void;
}

/** Injects a random, temporary fault every few seconds. */
function breakThings(scene: Scene & { readonly store: StoreModel }): void {
  const { time, mysql, store, webs, count } = scene;
  time.after(500 + time.random() * 5000, () => {
    const web = webs[Math.floor(time.random() * webs.length)] as Web;
    const ms = time.random() * 3000;
    const faults = {
      'frozen process': () => {
        time.freeze(web.name);
        time.after(ms, () => time.thaw(web.name));
      },
      'other store': () => store.failover(),
      'another primary': () => mysql.failover(),
      'process cut off with its primary': () => {
        web.topology.isIsolated = true;
        mysql.failover();
        time.after(ms, () => {
          web.topology.isIsolated = false;
        });
      },
    };
    const names = Object.keys(faults) as (keyof typeof faults)[];
    const name = names[Math.floor(time.random() * names.length)] as keyof typeof faults;
    count(name);
    faults[name]();
    breakThings(scene);
  });
}

/** A simulated client that writes, reads through random processes, and checks every response. */
class Client {
  readonly #name: string;
  readonly #scene: Scene & { readonly wrong: string[] };
  #own: State | undefined;

  constructor(name: string, scene: Scene & { readonly wrong: string[] }) {
    this.#name = name;
    this.#scene = scene;
  }

  async live(): Promise<void> {
    const { time } = this.#scene;
    for (;;) {
      await new Promise<void>((resolve) => time.after(time.random() * 60, resolve));
      if (time.random() < 0.2) this.#write();
      else await this.#read();
    }
  }

  /** Starts a write without waiting for it, because the commit may be slow or never happen. */
  #write(): void {
    this.#scene.count('write');
    void this.#scene.mysql.write(this.#name).then((state) => {
      if (state.index > (this.#own?.index ?? 0)) this.#own = state;
    });
  }

  async #read(): Promise<void> {
    const { time, webs, mysql, count } = this.#scene;
    const quiet = webs[Math.floor(time.now() / QUIET_MS) % webs.length];
    const active = webs.filter((one) => one !== quiet);
    const web = active[Math.floor(time.random() * active.length)] as Web;
    const key = someKey(time.random);
    const newest = time.random() < 0.1;
    const sendsCookie = time.random() < 0.5;
    const own = sendsCookie ? this.#own : undefined;
    const over = new AbortController();
    time.after(1500, () => over.abort(new Error('too late')));
    const known = mysql.history.length;
    const startedAt = time.now();
    const context = { signal: over.signal, newest, ...(own && { seen: own.position }) };
    const read = await responseOf(web, key, context).catch(() => undefined);
    if (read === undefined) return count('no response');
    count(read.freshness === undefined ? `read: ${read.source}` : 'read: may be old');
    if (read.freshness !== undefined) return undefined;
    const due = newest ? startedAt : startedAt - ALLOWED_MS;
    const acknowledged = mysql.history.findLastIndex(({ executedAt }) => executedAt <= due);
    const first = Math.max(acknowledged, own?.index ?? 0, 0);
    const { shows, at } = JSON.parse(read.body) as { readonly shows: string; readonly at: number };
    if (mysql.history.slice(first).some(({ rows }) => pageOf(key, rows).shows === shows))
      return undefined;
    const wants = `${newest ? ', newest' : ''}${own === undefined ? '' : ', own'}`;
    const when = `${web.name} at ${Math.round(startedAt)} ms`;
    this.#scene.wrong.push(
      `${this.#name} read ${key} of ${when}: as of ${at}, due ${first} of ${known}${wants}`,
    );
  }
}
