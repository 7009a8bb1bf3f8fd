import type { SyncProxyAccess } from '../../../operator/ports.ts';
import type { ModelMember } from '../model.ts';
import type { Process } from './timeline.ts';

const REFUSED = new Error('ECONNREFUSED');
const TIMED_OUT = new Error('timed out');

/**
 * Gives an operator access to a simulated sync proxy. A reachable proxy responds without latency,
 * which saves three events per poll.
 */
export function proxyAccess(member: ModelMember, host: number, process: Process): SyncProxyAccess {
  const {
    proxy,
    index,
    system: { network, timeline },
  } = member;
  const isSilent = (): boolean =>
    member.isOff ||
    timeline.now < proxy.silentUntil ||
    network.isCut(host, index) ||
    network.isCut(index, host);
  const poll: SyncProxyAccess['poll'] = async (timeoutMs) => {
    if (isSilent())
      await new Promise<void>((resolve) => void timeline.after(timeoutMs, resolve, process));
    if (!isSilent() && proxy.isListening) return proxy.report();
    throw isSilent() ? TIMED_OUT : REFUSED;
  };
  return { routes: proxy.routes, poll };
}
