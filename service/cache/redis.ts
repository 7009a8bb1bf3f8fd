import { randomInt } from 'node:crypto';
import { Redis, type RedisOptions } from 'ioredis';
import type { Logger } from 'pino';
import { Deadline, unlessAborted } from '../../common/mysql-client/index.ts';
import type { Endpoint } from '../../common/mysql/members.ts';
import { REDIS_KEYS, REDIS_MASTER, USERS } from '../../common/names.ts';
import type { ServiceConfig } from '../config.ts';
import { addressOf, followAddresses } from './discovery.ts';
import { shardOf } from './key-sharding.ts';
import type { PageStore } from './pages.ts';

/**
 * The prefix of every Redis key. The number is the version of the entry format, so releases with
 * different formats never read each other's entries.
 */
const PREFIX = `${REDIS_KEYS}4:page:`;
/** Base timeout of a Redis read. Twice the last round-trip time is added to it. */
const RESPONSE_MS = 20;
/** Maximum timeout of a Redis read. */
const MAX_RESPONSE_MS = 150;
/** How long reads bypass Redis after a timeout or an error. */
const PAUSE_MS = 200;
/** A connection is closed when it has waited this long for a reply. */
const SILENT_MS = 1000;
/** Minimum reconnect delay. Random jitter of up to the same amount is added. */
const RECONNECT_MS = 100;

type Server = Omit<RedisOptions, 'replyMapping'>;

export interface RedisStore extends PageStore {
  /** False while reads bypass Redis, or bypass any one server of a sharded cache. */
  isUsable(): boolean;
}

/**
 * Creates the response cache for the configured Redis topology. The Redis addresses can change at
 * run time, so a key can move to another server and later move back to find an old entry. That is
 * safe: each entry records the MySQL replication position at which it was read, so a stale entry is
 * detected.
 */
export function createStore(config: ServiceConfig, log: Logger): RedisStore {
  const { cacheLayer, redisNat, redisPassword: password, redisCa } = config;
  const tls = redisCa === '' ? undefined : { ca: redisCa };
  const encryption = tls && { tls, sentinelTLS: tls, enableTLSForSentinelMode: true };
  // One master with replicas. When it fails, the Sentinels promote a replica.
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

/** Writes every entry to all of several independent servers. A read takes the first hit. */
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
 * Partitions the keys across independent servers. While a server is down, its keys are cache
 * misses.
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

/** A store on one Redis server. A dead, slow or hung server delays reads only briefly. */
class RedisPages implements RedisStore {
  readonly #redis: Redis;
  #pausedUntil = 0;
  #roundTripMs = 0;

  /** @param server the address of the server, or of the Sentinels that monitor it */
  constructor(server: Server, log: Pick<Logger, 'info'>) {
    const retry = (): number => RECONNECT_MS + randomInt(RECONNECT_MS);
    this.#redis = new Redis({
      ...server,
      keyPrefix: PREFIX,
      // `commandTimeout` must be long enough for the connection handshake. Cache reads therefore
      // apply a shorter timeout of their own.
      commandTimeout: SILENT_MS,
      socketTimeout: SILENT_MS,
      connectTimeout: SILENT_MS,
      sentinelCommandTimeout: SILENT_MS / 2,
      retryStrategy: retry,
      sentinelRetryStrategy: retry,
      // READONLY means that the master was demoted. Reconnect to get the new one from Sentinel.
      reconnectOnError: ({ message }) => message.startsWith('READONLY'),
      maxRetriesPerRequest: 0,
      enableOfflineQueue: false,
      autoResendUnfulfilledCommands: false,
      enableAutoPipelining: true,
    });
    let isConnected: boolean | undefined;
    const logChange = (is: boolean, details: object, text: string): void => {
      if (isConnected !== is) log.info(details, text);
      isConnected = is;
    };
    this.#redis.on('ready', () => {
      logChange(true, {}, 'Redis is connected');
      this.#timed(this.#redis.ping()).catch(() => undefined);
    });
    this.#redis.on('error', (error: Error) =>
      logChange(false, { err: error }, 'Redis is unreachable; reading from MySQL instead'),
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

  /** Measures the round-trip time. Late replies count too, since they reveal a slower network. */
  async #timed<T>(command: Promise<T>): Promise<T> {
    const sentAt = performance.now();
    const reply = await command;
    this.#roundTripMs = performance.now() - sentAt;
    return reply;
  }

  /** Whether Redis is connected. Otherwise commands are skipped, since they could only fail. */
  #isReady(): boolean {
    return this.#redis.status === 'ready';
  }
}
