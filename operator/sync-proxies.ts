import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { json, text } from 'node:stream/consumers';
import type { Endpoint, MemberAddress } from '../common/mysql/members.ts';
import {
  isLoopback,
  MYSQLD_EXIT,
  proxyRoutes,
  type SyncProxyReport,
} from '../common/mysql/sync-proxy.ts';
import type { SyncProxyAccess } from './ports.ts';

/**
 * Gives the operator access to the members' sync proxies over HTTP.
 * @param proxies the value of SYNC_PROXIES. Without it, replicas connect directly
 */
export function syncProxiesAt(
  members: readonly MemberAddress[],
  proxies: readonly Endpoint[],
): ReadonlyMap<string, SyncProxyAccess> {
  return new Map(
    members.flatMap(({ name, host }, index) => {
      const proxy = proxies[index];
      if (proxy === undefined) return [];
      const status = isLoopback(proxy.host) ? proxy : { host, port: proxy.port };
      const access: SyncProxyAccess = {
        routes: proxyRoutes(name, members, proxy),
        poll: (timeoutMs) => fetchReport(status, timeoutMs),
        untilExit: (signal) => untilExit(status, signal),
      };
      return [[name, access] as const];
    }),
  );
}

async function fetchReport({ host, port }: Endpoint, timeoutMs: number): Promise<SyncProxyReport> {
  const request = get({ host, port, path: '/status' }).on('error', () => undefined);
  const expire = (): void => void request.destroy(new Error('timed out'));
  // If the operator itself was stalled, setImmediate lets it read a waiting response first.
  using _timer = setTimeout(() => setImmediate(expire), timeoutMs);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return (await json(response)) as SyncProxyReport;
}

async function untilExit({ host, port }: Endpoint, signal: AbortSignal): Promise<void> {
  // The default agent would probe the idle connection every second.
  const options = { host, port, path: MYSQLD_EXIT.path, agent: false, signal };
  const request = get(options).on('error', () => undefined);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const body = await text(response);
  if (body !== MYSQLD_EXIT.body) throw new Error(`The sync proxy responded with ${body}`);
}
