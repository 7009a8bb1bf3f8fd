import type { Endpoint } from '../../mysql/members.ts';

/* Interprets what Redis and Sentinel report about themselves, on either platform. */

/** The fields of a reply to `INFO`. */
export type Info = Readonly<Record<string, string | undefined>>;

export const parseInfo = (reply: string): Info =>
  Object.fromEntries(
    reply.matchAll(/^(\w+):(.*?)\r?$/gm).map(([, name = '', value = '']) => [name, value]),
  );

/** The master that a server replicates from; undefined if it is a master itself. */
export const sourceOf = (info: Info): Endpoint | undefined =>
  info['role'] === 'slave'
    ? { host: info['master_host'] ?? '', port: Number(info['master_port']) }
    : undefined;

/**
 * The problem of a server that Sentinel manages, worded to follow the server's name.
 * @param info the reply to `INFO replication`
 */
export function redisProblem(info: Info): string | undefined {
  const source = sourceOf(info);
  if (source === undefined)
    return info['connected_slaves'] === '0' ? 'is a Redis master without replicas' : undefined;
  if (info['master_link_status'] === 'up') return undefined;
  return `cannot replicate from the Redis master at ${source.host}:${source.port}`;
}

/**
 * The problem of a Sentinel, worded to follow its name.
 * @param info the reply to `INFO sentinel`
 */
export function sentinelProblem(info: Info): string | undefined {
  const [, status, address] = /status=(\w+),address=([^,]+)/.exec(info['master0'] ?? '') ?? [];
  if (status === undefined || status === 'ok') return undefined;
  return `cannot reach the Redis master at ${address}`;
}
