/** Returns an element of `index.html`, and throws if it does not exist. */
export function byId(id: string): HTMLElement {
  const element = document.getElementById(id);
  if (element === null) throw new Error(`The dashboard has no element ${id}.`);
  return element;
}

export const all = (selector: string): readonly HTMLElement[] => [
  ...document.querySelectorAll<HTMLElement>(selector),
];

/** The radio buttons that select the test load. */
export const loadInputs = (): readonly HTMLInputElement[] => [
  ...document.querySelectorAll<HTMLInputElement>('[name=load]'),
];

const filled = new WeakMap<Element, string>();

/**
 * Sets an element's inner HTML unless it is unchanged. That avoids flicker and repeated screen
 * reader announcements.
 */
export function fill(element: Element, html: string): void {
  if (filled.get(element) === html) return;
  element.innerHTML = html;
  filled.set(element, html);
}

export const write = (id: string, text: string): void => fill(byId(id), escaped(text));

/** Escapes untrusted text for use in HTML. */
export const escaped = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('"', '&quot;');

export const sign = (name: string, tone = ''): string =>
  `<svg class="sign ${tone}" aria-hidden="true"><use href="#sign-${name}"/></svg>`;

/** Whether the diagram uses the vertical layout for phones and narrow windows. */
export const isUpright = (): boolean => matchMedia('(max-width: 1180px)').matches;
