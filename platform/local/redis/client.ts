import { Redis } from 'ioredis';
import type { Endpoint } from '../../../common/mysql/members.ts';
import { REDIS_MASTER } from '../../../common/names.ts';

/** Commands for a Redis server or a Sentinel. */
export interface RedisRequest {
  /** The commands to run in order, each as typed in redis-cli, such as `ROLE`. */
  readonly commands: readonly string[];
  readonly password: string;
  /** The timeout for each reply, in milliseconds. Default: 500. */
  readonly timeoutMs?: number;
  /**
   * Uses TLS without verifying the server's certificate. This is meant for a tunnel that is known
   * to lead to the right server, such as Kubernetes port forwarding.
   */
  readonly via?: 'tls';
}

/** Creates a client that is not connected yet, and never reconnects. */
function redisClient(
  { host, port }: Endpoint,
  { password, timeoutMs = 500, via }: Omit<RedisRequest, 'commands'>,
): Redis {
  const redis = new Redis({
    host,
    port,
    password,
    lazyConnect: true,
    enableReadyCheck: false,
    retryStrategy: () => null,
    connectTimeout: timeoutMs,
    commandTimeout: timeoutMs,
    disconnectTimeout: 1,
    ...(via === 'tls' && { tls: { rejectUnauthorized: false } }),
  });
  return redis.on('error', () => undefined);
}

/**
 * Returns a function that runs queries on one connection, which it reopens after an error and keeps
 * until the signal aborts. A new connection for each poll would cost far more CPU than the query.
 * @param options is called for each connection, because a rotation can change the password
 */
export function keptConnection(
  endpoint: Endpoint,
  options: () => Omit<RedisRequest, 'commands'>,
  signal: AbortSignal,
): <T>(query: (redis: Redis) => Promise<T>) => Promise<T> {
  let redis: Redis | undefined;
  signal.addEventListener('abort', () => redis?.disconnect());
  return async (query) => {
    try {
      if (redis?.status !== 'ready') {
        signal.throwIfAborted();
        redis = redisClient(endpoint, options());
        await redis.connect();
      }
      return await query(redis);
    } catch (error) {
      redis?.disconnect();
      redis = undefined;
      throw error;
    }
  };
}

/**
 * Runs commands on a new connection.
 * @returns the reply to the last command
 * @throws Error if a command is rejected or times out
 */
export async function askRedis(
  endpoint: Endpoint,
  { commands, ...options }: RedisRequest,
): Promise<unknown> {
  const redis = redisClient(endpoint, options);
  try {
    await redis.connect();
    let response: unknown;
    for (const command of commands) {
      const [name = '', ...args] = command.split(' ');
      response = await redis.call(name, ...args);
    }
    return response;
  } finally {
    redis.disconnect();
  }
}

/**
 * Queries the Sentinels for the current Redis master.
 * @returns the address that most of the responding Sentinels report, or undefined if none responds
 */
export async function currentMaster(
  sentinels: readonly Endpoint[],
  password: string,
): Promise<Endpoint | undefined> {
  const commands = [`SENTINEL GET-MASTER-ADDR-BY-NAME ${REDIS_MASTER}`];
  const responses = await Promise.all(
    sentinels.map((sentinel) => askRedis(sentinel, { commands, password }).catch(() => null)),
  );
  const names = responses.flatMap((response) =>
    Array.isArray(response) ? [response.join(' ')] : [],
  );
  const votes = (name: string): number => names.filter((other) => other === name).length;
  const [host, port] = names.toSorted((a, b) => votes(b) - votes(a))[0]?.split(' ') ?? [];
  return host === undefined ? undefined : { host, port: Number(port) };
}
