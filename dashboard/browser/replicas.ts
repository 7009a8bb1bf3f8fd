import type { Part, View } from '../protocol.ts';
import { byId, escaped, fill } from './elements.ts';
import type { Received } from './received.ts';

/* Lists the replicas outside the quorum: the other site, and the readers. */

const lagOf = (seconds: number | null): string =>
  seconds === null ? 'lag unknown' : `lag ${seconds.toFixed(1)}\u00a0s`;

function siteHtml({ role, peer, lagSeconds }: NonNullable<View['site']>): string {
  const [name, other] =
    role === 'standby' ? ['standby site', 'follows'] : ['writable site', 'standby at'];
  const text = `${peer === undefined ? '' : `${other} ${peer}, `}${lagOf(lagSeconds)}`;
  const level = lagSeconds === null ? 'degraded' : 'healthy';
  return `<li id="site" data-level="${level}"><b>${name}</b> ${escaped(text)}</li>`;
}

function readerHtml({ name, state, level, lagSeconds, problem = '' }: Part): string {
  const text = lagSeconds === undefined ? state : `${state}, ${lagOf(lagSeconds)}`;
  return `<li data-level="${level}" title="${escaped(problem)}"><b>${escaped(name)}</b> ${escaped(text)}</li>`;
}

export function drawReplicas({ own }: Received): void {
  const { site, readers = [] } = own ?? {};
  fill(byId('replicas'), [site ? siteHtml(site) : '', ...readers.map(readerHtml)].join(''));
}
