/*
 * The dashboard's browser entry point. It reads the server's events (`stream.ts`), keeps the latest
 * of each kind (`received.ts`), draws them (`draw.ts`), and sends clicks as commands.
 */

import type { Load, DashboardEvent, Details, DashboardCommand, Scenario } from '../protocol.ts';
import { offer } from './actions.ts';
import { confirm } from './confirmation.ts';
import { draw, refuse } from './draw.ts';
import { all, byId, isUpright, loadInputs } from './elements.ts';
import { followListings } from './listings.ts';
import { Received } from './received.ts';
import { listen, read, send } from './stream.ts';
import { markNews, record } from './timeline.ts';
import type { Sample } from './traffic.ts';

/** The frame rate is low because the dashboard shares CPU cores with the stack that it shows. */
const FRAME_MS = 250;
/** Events arrive twice a second. After this long without one, the status is shown as unknown. */
const SILENCE_MS = 1500;
const LATE_MS = 200;
/** Traffic is reported with this delay, and averaged over `SPAN_MS`. */
const TRAFFIC_DELAY_MS = 250;
const SPAN_MS = 500;

const got = new Received();

/** How far the server's clock is ahead of the browser's, in milliseconds. */
let ahead = 0;
let lastEventAt = Date.now();

const now = (): number => Date.now() + ahead;
const isDeaf = (): boolean => Date.now() - lastEventAt > SILENCE_MS;
const sample = (): Sample | null => got.traffic.sample(now() - TRAFFIC_DELAY_MS, SPAN_MS);

function onEvent(news: DashboardEvent): void {
  lastEventAt = Date.now();
  if (news.kind === 'hello' || news.kind === 'beat') ahead = news.at - lastEventAt;
  got.apply(news);
  markNews(news, got);
  if (news.kind === 'status' || news.kind === 'load') drawNow();
}

function drawNow(): void {
  if (got.hello === undefined || document.hidden) return;
  const deafSince = isDeaf() ? lastEventAt + ahead : null;
  draw(got, { now: now(), sample: sample(), deafSince });
  for (const input of loadInputs()) input.checked = input.value === got.load;
}

function frame(): void {
  if (!document.hidden) record(got, now(), sample(), !isDeaf());
  drawNow();
}

const submit = async (command: DashboardCommand): Promise<void> => {
  // On Kubernetes, a command is as slow as kubectl, so show a progress message.
  const late = setTimeout(() => refuse('In progress…'), LATE_MS);
  const result = await send(command);
  clearTimeout(late);
  if (typeof result !== 'object') return refuse(result);
  refuse(undefined);
  if (await confirm(result)) await Promise.all(result.map(submit));
};

function select(shard: number): void {
  got.selected = shard;
  byId('actions').hidePopover();
  drawNow();
}

addEventListener('click', ({ target }) => {
  const button = (target as Element).closest('button');
  if (button === null) return;
  const { do: action, part = '', scenario, shard: tile } = button.dataset;
  if (tile !== undefined) return select(Number(tile));
  const shard = got.selected;
  if (button.matches('.part'))
    return offer(got, button.id, (name) => read<Details>(`/part/${name}?shard=${shard}`));
  const where = shard === 0 ? {} : { shard };
  if (scenario !== undefined) void submit({ do: 'story', story: scenario as Scenario, ...where });
  else void submit({ do: action as 'kill', part, ...where });
  byId('actions').hidePopover();
  const isEdge = scenario === 'edge-pause' || /^(nginx|web)/.test(part);
  const scene = isEdge ? '#edges' : part.startsWith('gateway') ? '#gateways' : '.stores';
  if (isUpright()) all(scene)[0]?.scrollIntoView({ behavior: 'smooth' });
});
for (const input of loadInputs()) {
  input.addEventListener('change', () => void submit({ do: 'load', load: input.value as Load }));
}

followListings();
void listen(onEvent);
setInterval(frame, FRAME_MS);
