import { Redis } from 'ioredis';
import type { Endpoint } from '../../../common/mysql/members.ts';
import { REDIS_MASTER } from '../../../common/names.ts';

/** What a Redis server or a Sentinel is asked. */
export interface RedisRequest {
  /** One after the other, each as typed, such as `ROLE`. */
  readonly commands: readonly string[];
  readonly password: string;
  /** For each answer; default 500. */
  readonly timeoutMs?: number;
  /**
   * Sends it with TLS, whoever answers: for a connection that somebody else has led to the right
   * server, such as the API server of Kubernetes.
   */
  readonly via?: 'tls';
}

/**
 * Asks on a connection of its own.
 * @returns the answer to the last command
 * @throws Error when one is refused, or an answer does not come in time
 */
export async function askRedis(
  { host, port }: Endpoint,
  { commands, password, timeoutMs = 500, via }: RedisRequest,
): Promise<unknown> {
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
  redis.on('error', () => undefined);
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
 * Asks Sentinels which Redis server is the master.
 * @returns what most of those that answer say; undefined when none does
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
