import { counted, number } from '../words.ts';
import { all, byId, write } from './elements.ts';
import type { Received } from './received.ts';

/** Draws the gateway's addresses and counters. `drawCards` draws the cards of its processes. */
export function drawGateway(got: Received): void {
  const { gateway } = got;
  byId('gateways').hidden = got.ofKind('gateway').length === 0;
  const waiting = gateway?.waiting ?? 0;
  const figures: Readonly<Record<string, number>> =
    gateway === null
      ? {}
      : {
          ...gateway.counts,
          connections: got.connections,
          errors: gateway.counts.abort + gateway.counts.close,
        };
  for (const element of all('[data-figure]')) {
    const value = figures[element.dataset['figure'] ?? ''];
    const text = value === undefined ? '–' : number(value);
    if (element.textContent !== text) element.textContent = text;
    element.toggleAttribute('data-occurred', (value ?? 0) > 0);
  }
  write('endpoint', gateway?.address ?? '–');
  write('read-endpoint', gateway?.readAddress ?? '–');
  write('holding', `${waiting > 0 ? counted(waiting, 'session') : 'no sessions'} waiting`);
  byId('holding').dataset['holds'] = String(waiting > 0);
}
