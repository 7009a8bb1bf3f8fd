import {
  localAddressOf,
  priorityOf,
  type VirtualIpSettings,
} from '../../../common/config/sections/virtual-ip.ts';
import {
  virtualIpView,
  type AgentStatus,
  type VirtualIpEvent,
  type VirtualIpView,
} from '../../../common/servers/keepalived/status.ts';
import { fetchJson } from '../../../common/system/http.ts';
import { stateOf } from '../../../common/system/processes.ts';
import type { ProcessStatus } from '../../status/process.ts';

const STATUS_TIMEOUT_MS = 1000;

/**
 * The last events of each keepalived process, by port. They are cached so that `holdfast status`
 * still shows them while that process is paused.
 */
const lastEvents = new Map<number, readonly VirtualIpEvent[]>();

/** Queries the status of a `keepalived-N` process. Returns null if it is down or paused. */
export async function agentStatus({
  pid,
  port,
}: Pick<ProcessStatus, 'pid' | 'port'>): Promise<AgentStatus | null> {
  if (pid === null || stateOf(pid) !== 'runs') return null;
  const status = await fetchJson(port, '/status', STATUS_TIMEOUT_MS).catch(() => null);
  return status as AgentStatus | null;
}

/**
 * Reports which nginx holds the virtual IP, with the events of all keepalived processes. Returns
 * undefined if the virtual IP is off.
 */
export async function observeVirtualIp(
  settings: VirtualIpSettings | undefined,
  processes: readonly ProcessStatus[],
): Promise<
  { readonly view: VirtualIpView; readonly events: readonly VirtualIpEvent[] } | undefined
> {
  if (settings?.enabled !== true) return undefined;
  const nodes = await Promise.all(
    processes
      .filter(({ kind }) => kind === 'keepalived')
      .map(async (agent) => {
        const index = Number(agent.name.split('-')[1]);
        const priority = priorityOf(settings.priorities, index);
        const status = await agentStatus(agent);
        if (status !== null) lastEvents.set(agent.port, status.events);
        return { name: `nginx-${index}`, priority, status, port: agent.port };
      }),
  );
  return {
    view: virtualIpView(localAddressOf(settings), nodes),
    events: nodes.flatMap(({ port }) => lastEvents.get(port) ?? []),
  };
}
