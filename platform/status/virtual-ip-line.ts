import { styleText } from 'node:util';
import type { VirtualIpView } from '../../servers/keepalived/status.ts';

/** The status line with the holder of the virtual IP, and the state and priority of each node. */
export function virtualIpLine({ address, holder, nodes }: VirtualIpView): string {
  const all = nodes.map(({ name, state, priority }) => `${name} ${state} ${priority}`).join(', ');
  const text = `virtual IP ${address}: ${holder === null ? 'no holder' : `held by ${holder}`} (${all})`;
  return holder === null ? styleText('red', text) : text;
}
