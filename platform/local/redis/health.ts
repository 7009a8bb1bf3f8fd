import { SELF_TEST_MS, type SelfTest } from '../../../common/health/self-test.ts';
import { isSameEndpoint, type Endpoint } from '../../../common/mysql/members.ts';
import { REDIS_MASTER } from '../../../common/names.ts';
import { parseInfo, sourceOf, type Info } from '../../../common/servers/redis/self-test.ts';
import { quorumOf } from '../../../common/servers/redis/sentinel-group.ts';
import { askRedis, keptConnection } from './client.ts';

export interface RedisTest {
  readonly endpoint: Endpoint;
  /** The current password, which a rotation can change. */
  readonly password: () => string;
  /** The section of `INFO` that `problemIn` needs. */
  readonly section: 'replication' | 'sentinel';
  readonly problemIn: (info: Info) => string | undefined;
}

/** Creates the self-test of a Redis server or a Sentinel. It keeps a connection until `signal` aborts. */
export function redisSelfTest(
  { endpoint, password, section, problemIn }: RedisTest,
  signal: AbortSignal,
): () => Promise<SelfTest> {
  const options = () => ({ password: password(), timeoutMs: SELF_TEST_MS });
  const ask = keptConnection(endpoint, options, signal);
  return async () => {
    const sentAt = performance.now();
    const problem = problemIn(parseInfo(await ask((redis) => redis.info(section))));
    const ms = performance.now() - sentAt;
    return { canServe: true, ms, ...(problem !== undefined && { problem }) };
  };
}

/** The master on which a majority of the Sentinels agree; undefined during a failover. */
async function agreedMaster(
  sentinels: readonly Endpoint[],
  password: string,
): Promise<Endpoint | undefined> {
  const commands = [`SENTINEL MASTER ${REDIS_MASTER}`];
  const replies = await Promise.allSettled(
    sentinels.map((sentinel) => askRedis(sentinel, { commands, password })),
  );
  const views = replies.flatMap((reply) => {
    if (reply.status === 'rejected') return [];
    const words = Array.isArray(reply.value)
      ? reply.value
      : Object.entries(reply.value ?? {}).flat();
    const field = (name: string): string => String(words[words.indexOf(name) + 1]);
    return [{ host: field('ip'), port: Number(field('port')), flags: field('flags') }];
  });
  const [first] = views;
  if (first === undefined || views.length < quorumOf(sentinels.length)) return undefined;
  const agrees = (view: typeof first): boolean =>
    isSameEndpoint(view, first) && !view.flags.includes('failover_in_progress');
  return views.every(agrees) ? first : undefined;
}

/**
 * Gives a server the role that the Sentinels expect. Sentinel itself reconfigures servers only
 * while there is a working master, so it cannot break a cycle of replicas.
 * @returns a description of the repair, or undefined if none was needed or possible
 * @throws Error if the server does not respond
 */
export async function correctRole(
  self: Endpoint,
  sentinels: readonly Endpoint[],
  password: string,
): Promise<string | undefined> {
  // The role is read first. If a failover has promoted this server, the Sentinels then report it.
  const info = await askRedis(self, { commands: ['INFO replication'], password });
  const followed = sourceOf(parseInfo(String(info))) ?? self;
  const master = await agreedMaster(sentinels, password);
  if (master === undefined || isSameEndpoint(followed, master)) return undefined;
  const isMaster = isSameEndpoint(self, master);
  const source = isMaster ? 'NO ONE' : `${master.host} ${master.port}`;
  await askRedis(self, { commands: [`REPLICAOF ${source}`], password });
  const role = isMaster ? 'the Redis master' : `a replica of ${master.host}:${master.port}`;
  return `was made ${role}, as the Sentinels expect`;
}
