import type { VirtualIp } from '../protocol.ts';
import { all, byId, escaped, fill, write } from './elements.ts';
import type { Received } from './received.ts';

/**
 * Draws the virtual IP on its holder's card, each nginx's priority, and the pause and resume
 * buttons.
 */
export function drawVirtualIp(got: Received): void {
  const { virtualIp } = got.whole ?? {};
  write('edges-how', virtualIp === undefined ? 'redundant proxies' : 'one virtual IP');
  for (const card of all('#edges .part')) {
    card.dataset['holds'] = String(card.id === virtualIp?.holder);
    const vrrp = card.querySelector('.vrrp');
    if (vrrp !== null) fill(vrrp, vrrpOf(virtualIp, card.id));
  }
  const paused = got.ofKind('nginx').find(({ fault }) => fault === 'frozen')?.name;
  const resume = byId('edge-resume');
  resume.dataset['part'] = paused ?? '';
  resume.toggleAttribute('disabled', paused === undefined);
  for (const item of all('li:has(> #edge-pause, > #edge-resume)'))
    item.hidden = virtualIp === undefined;
}

function vrrpOf(virtualIp: VirtualIp | undefined, name: string): string {
  const node = virtualIp?.nodes.find((one) => one.name === name);
  if (node === undefined) return '';
  const text = name === virtualIp?.holder ? (virtualIp.address ?? 'virtual IP') : node.state;
  return `<b>${escaped(text)}</b> ${escaped(`priority ${node.priority}`)}`;
}
