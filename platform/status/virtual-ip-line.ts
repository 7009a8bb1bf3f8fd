import type { VirtualIpView } from '../../common/servers/keepalived/status.ts';
import { note, type Note } from './note.ts';

/** The status line with the holder of the virtual IP, and the state and priority of each node. */
export function virtualIpLine({ address, holder, nodes }: VirtualIpView): Note {
  const all = nodes.map(({ name, state, priority }) => `${name} ${state} ${priority}`).join(', ');
  const text = `virtual IP ${address}: ${holder === null ? 'no holder' : `held by ${holder}`} (${all})`;
  return holder === null ? note('red', text) : text;
}
