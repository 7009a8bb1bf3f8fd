import { byName, type World } from '../world/world.ts';
import { all, isUpright } from './elements.ts';

/** A layer with more processes than this becomes a pool. A phone has room for one row of two. */
const MOST_CARDS = { wide: 4, upright: 2 } as const;

/** Marks the cards that are copies. */
const copies = new WeakSet<HTMLElement>();

/** What a card takes up in its list. */
const itemOf = (card: HTMLElement): HTMLElement => card.closest('li') ?? card;

/** The frame around a part's card, if its layer is a pool. */
export const poolOf = (name: string): Element | null =>
  document.getElementById(name)?.closest('.pool') ?? null;

/** Shows one card for each part. `index.html` has the first of each kind, and the others are copies. */
export function arrangeCards(world: World): void {
  const { parts } = world;
  if (parts.size === 0 && world.shards.length === 0) return;
  for (const name of parts.keys()) if (document.getElementById(name) === null) addCard(name);
  for (const card of all('.part')) {
    if (!parts.has(card.id) && copies.has(card)) itemOf(card).remove();
    else itemOf(card).hidden = !parts.has(card.id);
  }
  const most = MOST_CARDS[isUpright() ? 'upright' : 'wide'];
  for (const list of all('.layer ul')) list.classList.toggle('pool', list.children.length > most);
  for (const sentinels of all('.sentinels'))
    sentinels.hidden = world.names('sentinel').length === 0;
}

function addCard(name: string): void {
  const kind = name.replace(/-\d+$/, '');
  const before = all('.part').findLast(({ id }) => id.startsWith(kind) && byName(id, name) < 0);
  if (before === undefined) return;
  const item = itemOf(before).cloneNode(true) as HTMLElement;
  const card = item.querySelector<HTMLElement>('.part') ?? item;
  card.id = name;
  card.removeAttribute('data-chosen');
  for (const text of card.querySelectorAll(':scope > span')) {
    text.textContent = text.matches('.name') ? name : '';
  }
  copies.add(card);
  itemOf(before).after(item);
}
