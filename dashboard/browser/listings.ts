import type { Listing, Row } from '../protocol.ts';
import { clock } from '../words.ts';
import { all, escaped, fill } from './elements.ts';
import { read } from './stream.ts';

const REFRESH_MS = 5000;

const pad = (value: number): string => String(value).padStart(2, '0');

function cellOf(cell: Row['cells'][number]): string {
  if (typeof cell === 'number') {
    const time = new Date(cell);
    const day = `${time.getFullYear()}-${pad(time.getMonth() + 1)}-${pad(time.getDate())}`;
    return `<td><time>${day} ${clock(cell)}</time></td>`;
  }
  const [text = '', ...notes] = cell.map(escaped);
  return `<td>${text}${notes.map((note) => `<small>${note}</small>`).join('')}</td>`;
}

function htmlOf({ summary, warnings, columns, rows }: Listing): string {
  const notes = warnings.map((text) => `<p class="warning">${escaped(text)}</p>`);
  const head = columns.map((name) => `<th>${escaped(name)}</th>`);
  const body = rows.map(
    ({ cells, isWarning }) =>
      `<tr${isWarning ? ' class="warning"' : ''}>${cells.map(cellOf).join('')}</tr>`,
  );
  const table = `<table><thead><tr>${head.join('')}</tr></thead><tbody>${body.join('')}</tbody></table>`;
  return `<p>${escaped(summary)}</p>${notes.join('')}${rows.length === 0 ? '' : table}`;
}

/** Refreshes a panel from the route that its ID names, but only while someone can see it. */
function follow(panel: HTMLDetailsElement): void {
  const content = panel.querySelector('div') ?? panel;
  let isInView = false;
  let isLoading = false;
  const refresh = async (): Promise<void> => {
    if (!panel.open || !isInView || document.hidden || isLoading) return;
    // Replacing the table would clear the text that the user is about to copy.
    const selection = getSelection();
    if (selection?.isCollapsed === false && content.contains(selection.anchorNode)) return;
    isLoading = true;
    const result = await read<Listing>(`/${panel.id}`);
    isLoading = false;
    fill(content, typeof result === 'string' ? `<p>${escaped(result)}</p>` : htmlOf(result));
  };
  new IntersectionObserver((entries) => {
    isInView = entries.at(-1)?.isIntersecting === true;
    void refresh();
  }).observe(panel);
  panel.addEventListener('toggle', () => void refresh());
  setInterval(() => void refresh(), REFRESH_MS);
}

/** Keeps the history and the sessions up to date. The style sheet hides them during a drill, and without the key. */
export function followListings(): void {
  for (const panel of all('.listings details')) follow(panel as HTMLDetailsElement);
}
