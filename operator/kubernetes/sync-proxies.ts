import { SYNC_PROXY } from '../../common/deployment/kubernetes.ts';
import type { Pod } from '../../common/kubernetes-client/api.ts';
import { SYNC_PROXIES_SETTING } from '../../common/mysql/sync-proxy.ts';
import type { SyncProxyAccess } from '../ports.ts';
import { hasEnded, type Pods } from './pods.ts';

const lacksProxy = (pod: Pod | undefined): boolean =>
  pod?.spec.containers.every(({ name }) => name !== SYNC_PROXY) === true;

const knowsProxies = ({ spec }: Pod): boolean =>
  spec.containers.some(({ env = [] }) =>
    env.some(({ name }) => name === SYNC_PROXIES_SETTING.variable),
  );

/**
 * Why no member may use its proxy; undefined if all may. An operator of 0.4.0 or earlier could take
 * over, and connect a replica directly while sync_relay_log is 0.
 */
function whyDisabled(pods: Pods): string | undefined {
  if (!pods.isListed) return 'replicas connect directly until the pods can be listed';
  const older = pods.all('operator').find((pod) => !hasEnded(pod) && !knowsProxies(pod));
  return (
    older && `replicas connect directly until the older operator ${older.metadata.name} is gone`
  );
}

/**
 * Disables the sync proxies that a rolling upgrade has not made usable yet. It reads only cached
 * pods, so polling continues while the API server is down.
 * @param report receives the reason why all proxies are disabled, or undefined if they are not
 */
export function guardSyncProxies(
  proxies: ReadonlyMap<string, SyncProxyAccess>,
  pods: Pods,
  report: (reason: string | undefined) => void,
): ReadonlyMap<string, SyncProxyAccess> {
  const guard = (member: string, { poll, ...rest }: SyncProxyAccess): SyncProxyAccess => ({
    ...rest,
    async poll(timeoutMs) {
      if (lacksProxy(pods.get(member))) return undefined;
      // A replica may still be connected to a disabled proxy, so its failures are not hidden.
      const status = await poll(timeoutMs);
      const reason = whyDisabled(pods);
      report(reason);
      return reason !== undefined && status?.syncError === null ? undefined : status;
    },
  });
  return new Map([...proxies].map(([member, access]) => [member, guard(member, access)]));
}
