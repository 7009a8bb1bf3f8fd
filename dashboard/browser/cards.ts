import type { Part } from '../protocol.ts';
import { counted } from '../words.ts';
import { all, escaped, fill } from './elements.ts';
import type { Received } from './received.ts';

const ICONS = {
  healthy: 'up',
  degraded: 'healing',
  critical: 'dead',
  unknown: 'open',
  frozen: 'frozen',
  isolated: 'cut',
} as const;

/** Draws each component's card. The style sheet determines the appearance of each level. */
export function drawCards(got: Received): void {
  for (const card of all('.part')) {
    const part = got.part(card.id);
    if (part !== undefined) drawCard(got, card, part);
  }
}

function drawCard(got: Received, card: HTMLElement, part: Part): void {
  const { name, pod, role, state, level, fault, problem } = part;
  const data = { role: role ?? '', state, level, fault: fault ?? '' };
  for (const [key, value] of Object.entries(data))
    if (card.dataset[key] !== value) card.dataset[key] = value;
  const trouble = fault ?? (state === 'running' ? undefined : state);
  // Small cards have no room for a state label, so the state is also a tooltip.
  card.title = problem ?? `${pod ?? name}: ${trouble ?? state}`;
  const [use, icon] = [card.querySelector('use'), `#sign-${ICONS[fault ?? level]}`];
  if (use?.getAttribute('href') !== icon) use?.setAttribute('href', icon);
  const [roleAt, factAt] = [card.querySelector('.role'), card.querySelector('.fact')];
  if (roleAt !== null) fill(roleAt, escaped((factAt === null ? trouble : null) ?? role ?? ''));
  if (factAt !== null) fill(factAt, escaped(trouble ?? figureOf(got, part)));
}

function figureOf({ gateway }: Received, { name, role, lagSeconds, clients }: Part): string {
  if (name.startsWith('operator')) return role ?? '';
  if (lagSeconds !== undefined) return `lag ${lagSeconds.toFixed(1)}\u00a0s`;
  const count = clients ?? gateway?.processes.find((one) => one.name === name)?.connections;
  return count === undefined ? '' : counted(count, 'client');
}
