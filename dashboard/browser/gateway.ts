import { connectionsOf, waitingText } from '../world/gateway.ts';
import { number } from '../world/words.ts';
import type { World } from '../world/world.ts';
import { all, byId, write } from './elements.ts';

/** Draws the gateway's addresses and counters. `drawCards` draws the cards of its processes. */
export function drawGateway(world: World): void {
  const { gateway } = world;
  byId('gateways').hidden = world.names('gateway').length === 0;
  const waiting = gateway?.waiting ?? 0;
  const figures: Readonly<Record<string, number>> =
    gateway === null
      ? {}
      : {
          ...gateway.counts,
          connections: connectionsOf(gateway),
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
  write('holding', waitingText(gateway, world.operator));
  byId('holding').dataset['holds'] = String(waiting > 0 || gateway?.throttled !== undefined);
}
