import type { Change, Headline, LogEntry, Note } from '../protocol.ts';
import { clock } from '../words.ts';
import { byId, escaped, fill, sign, write } from './elements.ts';
import type { Received } from './received.ts';

/* Draws the texts of `holdfast status` and `holdfast events`. */

const WAITING: Headline = { level: 'unknown', state: 'reading the status' };

const deaf = (since: number): Headline => ({
  level: 'unknown',
  state: `no connection since ${clock(since)}`,
  detail: 'The dashboard is trying to reconnect. To check holdfast, run npx holdfast status.',
});

const capitalized = (text: string): string => `${text.slice(0, 1).toUpperCase()}${text.slice(1)}`;

/** @param deafSince when the event stream went silent (Unix ms), or null while it is connected */
export function drawStatus(got: Received, deafSince: number | null): void {
  const lost = deafSince === null ? undefined : deaf(deafSince);
  const { level } = lost ?? got.whole?.headline ?? WAITING;
  byId('verdict').dataset['level'] = level;
  fill(byId('level'), `${sign(level === 'healthy' ? 'yes' : 'open')}${capitalized(level)}`);
  if (document.title !== `holdfast: ${level}`) document.title = `holdfast: ${level}`;
  drawHeadline(got, lost ?? got.own?.headline ?? WAITING);
  drawButton(got);
  const notes = lost === undefined ? (got.own?.notes ?? []) : [];
  fill(byId('facts'), itemsOf(notes.filter((one) => typeof one === 'string')));
  fill(byId('warnings'), itemsOf(notes.filter((one) => typeof one !== 'string')));
  drawLastFailover(got.own?.lastFailover);
  fill(byId('log'), got.log.map(entryHtml).toReversed().join(''));
}

function drawHeadline(got: Received, headline: Headline): void {
  const { state, cluster, since, detail = '' } = headline;
  const shard = got.selected === 0 ? '' : `Shard ${got.selected}: `;
  const title = `${shard}<span id="state">${escaped(state)}</span> <small id="cluster">${escaped(cluster ?? '')}</small>`;
  fill(byId('headline'), title);
  const when = since === undefined ? '' : `Since ${clock(since)}${detail === '' ? '' : ': '}`;
  write('explanation-text', `${when}${detail}`);
}

/** Offers to end the first fault that will not end by itself. */
function drawButton(got: Received): void {
  const struck = got.parts.find(({ fault }) => fault !== undefined);
  const recovery =
    struck === undefined || !got.mayAct
      ? ''
      : `<button data-do="back" data-part="${struck.name}">Recover ${struck.name}</button>`;
  fill(byId('help'), recovery);
}

const itemsOf = (notes: readonly Note[]): string =>
  notes
    .map((note) => (typeof note === 'string' ? { color: '', text: note } : note))
    .map(({ color, text }) => `<li class="${color}">${escaped(text)}</li>`)
    .join('');

function drawLastFailover(change: Change | undefined): void {
  byId('failover').classList.toggle('none', change === undefined);
  write('failover-duration', change?.duration ?? '–');
  const { from, to, cause } = change ?? {};
  write('failover-of', change ? `${from ?? 'primary'} → ${to} (${cause})` : 'none recorded');
}

function entryHtml(entry: LogEntry): string {
  const { at, shard, process = '', code = '', text, isWarning, times, change } = entry;
  const where = shard === undefined ? '' : `Shard ${shard}: `;
  const what = `${where}${text ?? `${process} ${code}`}${times === undefined ? '' : ` (${times} times)`}`;
  const sessions = change?.sessions === undefined ? '' : `; sessions: ${change.sessions}`;
  const more = change && `cause: ${change.cause}; duration: ${change.duration}${sessions}`;
  const icon = change ? sign('promoting') : isWarning ? sign('dead', 'broken') : sign('open');
  return (
    `<li data-code="${escaped(code)}"><time>${clock(at)}</time>${icon}` +
    `<span title="${escaped(what)}">${escaped(what)}</span>` +
    `${more === undefined ? '' : `<small>${escaped(more)}</small>`}</li>`
  );
}
