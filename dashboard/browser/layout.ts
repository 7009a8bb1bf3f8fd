import { all, isUpright } from './elements.ts';
import { byName, type Received } from './received.ts';

/**
 * The maximum number of full-size cards per layer. A layer with more processes is drawn as small
 * cards in one frame. `upright` is for a phone, which fits one row of two cards.
 */
const MOST_CARDS = { wide: 4, upright: 2 } as const;

/** The cards that were cloned at run time, as opposed to those in `index.html`. */
const copies = new WeakSet<HTMLElement>();

/** The list item that contains a card, or the card itself if it is not in a list. */
const itemOf = (card: HTMLElement): HTMLElement => card.closest('li') ?? card;

/**
 * Returns the frame that groups the cards of a layer with many processes, or null if this
 * component's card is not in such a group.
 */
export const poolOf = (name: string): Element | null =>
  document.getElementById(name)?.closest('.pool') ?? null;

/**
 * Shows one card per component. `index.html` defines the first card of each kind, and the others
 * are cloned from it.
 */
export function arrangeCards(got: Received): void {
  const parts = new Set(got.parts.map(({ name }) => name));
  for (const name of parts) if (document.getElementById(name) === null) addCard(name);
  for (const card of all('.part')) {
    if (!parts.has(card.id) && copies.has(card)) itemOf(card).remove();
    else itemOf(card).hidden = !parts.has(card.id);
  }
  const most = MOST_CARDS[isUpright() ? 'upright' : 'wide'];
  for (const list of all('.layer ul')) list.classList.toggle('pool', list.children.length > most);
  for (const sentinels of all('.sentinels')) sentinels.hidden = got.ofKind('sentinel').length === 0;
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
