import type { Page } from 'playwright-core';

/**
 * The browser script that finds overlaps. It is a string because this directory has no DOM types.
 */
const SCRIPT = `(() => {
  const BOXES = '.part, .scrolls, .clients, .operator, .store, .pool, .scenarios button, .load label, ' +
    '.shard, .shard i, .vrrp b, .sessions, .serving, .proof > div, .teller, .layer, .verdict, .picture, .below';
  const nameOf = (element) => element.id || element.className || element.textContent.trim();
  const isShown = (element) =>
    element.checkVisibility() && getComputedStyle(element).clipPath === 'none';
  const items = [...document.querySelectorAll(BOXES)].filter(isShown).map((node) => (
    { node, name: nameOf(node), box: node.getBoundingClientRect() }));
  for (const root of document.querySelectorAll('.verdict, .shards, .picture')) {
    const texts = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    for (let node = texts.nextNode(); node !== null; node = texts.nextNode()) {
      if (node.data.trim() === '' || !isShown(node.parentElement)) continue;
      if (node.parentElement.closest('.scrolls') !== null) continue;
      const range = document.createRange();
      range.selectNodeContents(node);
      for (const { left, right, top, bottom, height } of range.getClientRects()) {
        // A font's ascent and descent exceed its glyphs.
        const box = { left, right, top: top + height / 6, bottom: bottom - height / 6 };
        items.push({ node, name: JSON.stringify(node.data.trim()), box });
      }
    }
  }
  const found = [];
  for (const [index, { node, name, box: a }] of items.entries()) {
    const frame = node.parentElement.closest(BOXES) ?? document.documentElement;
    const around = frame.getBoundingClientRect();
    const beyond = Math.max(around.left - a.left, a.right - around.right, around.top - a.top,
      a.bottom - around.bottom);
    // The row of buttons extends into the gap beside it by design.
    const isInGap = node.parentElement.matches('.scenarios li');
    if (beyond > 1 && !isInGap) found.push(name + ' overflows ' + nameOf(frame));
    for (const { node: other, name: otherName, box: b } of items.slice(index + 1)) {
      if (node.contains(other) || other.contains(node)) continue;
      const width = Math.min(a.right, b.right) - Math.max(a.left, b.left);
      const height = Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top);
      if (width > 1 && height > 1) found.push(name + ' overlaps ' + otherName);
    }
  }
  if (document.documentElement.scrollWidth > innerWidth) found.push('the page scrolls sideways');
  return found;
})()`;

/** Describes each box or text of the dashboard that overlaps another, or overflows its frame. */
export const overlapsOn = (page: Page): Promise<readonly string[]> => page.evaluate(SCRIPT);
