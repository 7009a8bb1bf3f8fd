import { randomInt } from 'node:crypto';
import { Redis, type RedisOptions } from 'ioredis';
import type { Logger } from 'pino';
import type { Endpoint } from '../../common/mysql/members.ts';
import { REDIS_KEYS, REDIS_MASTER, USERS } from '../../common/names.ts';
import { Deadline, unlessAborted } from '../../mysql-client/index.ts';
import type { ServiceConfig } from '../config.ts';
import { addressOf, followAddresses } from './discovery.ts';
import type { PageStore } from './pages.ts';
import { shardOf } from './shards.ts';

/**
 * Before each key. The number is that of the pages' form: processes of another version find none
 * of theirs.
 */
const PREFIX = `${REDIS_KEYS}4:page:`;
/** Milliseconds that a read gives Redis, plus twice the last round trip. */
const RESPONSE_MS = 20;
/** The upper limit of that wait. */
const MAX_RESPONSE_MS = 150;
/** Milliseconds for which reads pass Redis by when it was late. */
const PAUSE_MS = 200;
/** Milliseconds after which a connection is given up on which an answer is due. */
const SILENT_MS = 1000;
/** Milliseconds between two attempts to connect: this, and as much again by chance. */
const RECONNECT_MS = 100;

type Server = Omit<RedisOptions, 'replyMapping'>;

export interface RedisStore extends PageStore {
  /** False while reads bypass Redis, or one of its shards. */
  isUsable(): boolean;
}

/**
 * The store of pages that the settings ask for: one of three ways to run Redis. It follows the
 * addresses while it runs. A page carries its own position, so an old copy that resurfaces after
 * resharding is recognized as stale like any other.
 */
export function createStore(config: ServiceConfig, log: Logger): RedisStore {
  const { cacheLayer, redisNat, redisPassword: password, redisCa } = config;
  const tls = redisCa === '' ? undefined : { ca: redisCa };
  const encryption = tls && { tls, sentinelTLS: tls, enableTLSForSentinelMode: true };
  // One master with replicas. When it fails, the Sentinels make one of these the master.
  const master = (sentinels: readonly Endpoint[]): Server => ({
    name: REDIS_MASTER,
    sentinels: [...sentinels],
    natMap: { ...redisNat },
    sentinelUsername: USERS.service,
    sentinelPassword: password,
    updateSentinels: false,
  });
  const hasSentinels = cacheLayer === 'sentinel';
  const source = hasSentinels
    ? { initial: config.sentinels, file: config.sentinelsFile }
    : { initial: config.redisServers, file: config.redisServersFile };
  let connections = new Map<string, RedisPages>();
  let store: RedisStore;
  followAddresses(source, log, (endpoints) => {
    const servers: readonly (readonly [string, Server])[] = hasSentinels
      ? [[endpoints.map(addressOf).join(), master(endpoints)]]
      : endpoints.map((endpoint) => [addressOf(endpoint), endpoint]);
    const before = connections;
    connections = new Map(
      [...new Map(servers)].map(([key, server]) => [
        key,
        before.get(key) ??
          new RedisPages({ ...server, ...encryption, username: USERS.service, password }, log),
      ]),
    );
    for (const [key, old] of before) if (!connections.has(key)) old.close();
    const stores = [...connections.values()];
    store = cacheLayer === 'double' ? doubled(stores) : sharded(stores);
  });
  return {
    isUsable: () => store.isUsable(),
    get: (key) => store.get(key),
    put: (key, text, seconds) => store.put(key, text, seconds),
  };
}

/** Independent servers that each get every page. The first one that has a page gives it. */
function doubled(stores: readonly RedisStore[]): RedisStore {
  const found = async (store: PageStore, key: string): Promise<string> => {
    const text = await store.get(key);
    if (text === undefined) throw new Error('not there');
    return text;
  };
  return {
    isUsable: () => stores.some((store) => store.isUsable()),
    get: (key) => Promise.any(stores.map((store) => found(store, key))).catch(() => undefined),
    put: (key, text, seconds) => {
      for (const store of stores) store.put(key, text, seconds);
    },
  };
}

/**
 * Independent servers that each get a share of the pages. A dead one costs its share until it is
 * back.
 */
function sharded(stores: readonly RedisStore[]): RedisStore {
  const [first, second] = stores;
  if (first !== undefined && second === undefined) return first;
  const storeOf = (key: string): PageStore => stores[shardOf(key, stores.length)] as PageStore;
  return {
    isUsable: () => stores.every((store) => store.isUsable()),
    get: (key) => storeOf(key).get(key),
    put: (key, text, seconds) => storeOf(key).put(key, text, seconds),
  };
}

/** Pages in one Redis, which may be dead, slow or hung without delaying a read for long. */
class RedisPages implements RedisStore {
  readonly #redis: Redis;
  #pausedUntil = 0;
  #roundTripMs = 0;

  /** @param server its address, or the Sentinels that know it */
  constructor(server: Server, log: Pick<Logger, 'info'>) {
    const retry = (): number => RECONNECT_MS + randomInt(RECONNECT_MS);
    this.#redis = new Redis({
      ...server,
      keyPrefix: PREFIX,
      // It also applies to the handshake, so reads have a shorter timeout of their own.
      commandTimeout: SILENT_MS,
      socketTimeout: SILENT_MS,
      connectTimeout: SILENT_MS,
      sentinelCommandTimeout: SILENT_MS / 2,
      retryStrategy: retry,
      sentinelRetryStrategy: retry,
      // A master that became a replica: the Sentinels know the new one.
      reconnectOnError: ({ message }) => message.startsWith('READONLY'),
      maxRetriesPerRequest: 0,
      enableOfflineQueue: false,
      autoResendUnfulfilledCommands: false,
      enableAutoPipelining: true,
    });
    let isConnected: boolean | undefined;
    const say = (is: boolean, details: object, text: string): void => {
      if (isConnected !== is) log.info(details, text);
      isConnected = is;
    };
    this.#redis.on('ready', () => {
      say(true, {}, 'Redis is connected');
      this.#timed(this.#redis.ping()).catch(() => undefined);
    });
    this.#redis.on('error', (error: Error) =>
      say(false, { err: error }, 'Redis is unreachable; reading from MySQL instead'),
    );
  }

  isUsable(): boolean {
    return this.#isReady() && performance.now() >= this.#pausedUntil;
  }

  async get(key: string): Promise<string | undefined> {
    if (!this.isUsable()) return undefined;
    const waitMs = Math.min(MAX_RESPONSE_MS, RESPONSE_MS + 2 * this.#roundTripMs);
    using deadline = new Deadline(waitMs, () => new Error('Redis did not respond in time'));
    try {
      return (await unlessAborted(this.#timed(this.#redis.get(key)), deadline.signal)) ?? undefined;
    } catch {
      this.#pausedUntil = performance.now() + PAUSE_MS;
      return undefined;
    }
  }

  put(key: string, text: string, seconds: number): void {
    if (this.#isReady()) this.#redis.set(key, text, 'EX', seconds).catch(() => undefined);
  }

  close(): void {
    this.#redis.disconnect();
  }

  /** Late replies count too: they show that the network has become slower. */
  async #timed<T>(command: Promise<T>): Promise<T> {
    const sentAt = performance.now();
    const reply = await command;
    this.#roundTripMs = performance.now() - sentAt;
    return reply;
  }

  /** Without a connection each command would only cost an error. */
  #isReady(): boolean {
    return this.#redis.status === 'ready';
  }
}
