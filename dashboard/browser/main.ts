/*
 * The dashboard's browser entry point. It reads the server's events (`stream.ts`), plays them into
 * the view model (`../world/`), draws each frame (`picture.ts`), and sends clicks as commands.
 */

import type { Load, DashboardEvent, Order, Scenario } from '../protocol.ts';
import { Playhead } from '../world/playhead.ts';
import { Shards } from '../world/shards.ts';
import { TrafficMemory } from '../world/traffic.ts';
import { headlineOf } from '../world/words.ts';
import { offer } from './actions.ts';
import { confirm } from './confirmation.ts';
import { all, byId, isUpright, loadInputs } from './elements.ts';
import { followListings } from './listings.ts';
import { draw, refuse } from './picture.ts';
import { detailsOf, listen, send } from './stream.ts';
import { markNews, record } from './timeline.ts';

/** The frame rate is low because the dashboard shares CPU cores with the stack that it shows. */
const FRAME_MS = 75;
/** Events arrive twice a second. After this long without one, the status is shown as unknown. */
const SILENCE_MS = 1500;
const LATE_MS = 200;

const shards = new Shards();
const traffic = new TrafficMemory();
const playhead = new Playhead((news) => {
  shards.apply(news);
  markNews(news, shards.view);
});

/** How far the server's clock is ahead of the browser's, in milliseconds. */
let ahead = 0;
let lastEventAt = Date.now();
let isWelcome = false;
/** Time of the last frame, by the browser's clock. */
let framedAt = performance.now();

const now = (): number => Date.now() + ahead;
const deafSince = (): number | null =>
  Date.now() - lastEventAt > SILENCE_MS ? lastEventAt + ahead : null;

function onEvent(received: DashboardEvent): void {
  const news = { faults: [], hint: '', log: [], reason: '', ...received };
  if (news.kind === 'hello') byId('no-key').hidden = news.hasKey === true;
  lastEventAt = Date.now();
  if (news.kind === 'hello' || news.kind === 'beat') ahead = news.at - lastEventAt;
  if (news.kind === 'hello') isWelcome = true;
  if (news.kind === 'traffic') traffic.add(news.at, news.moments);
  playhead.add(news, shards.selected);
  // Show the effect of a button immediately instead of on the next frame.
  if (news.kind === 'fault' || news.kind === 'load') drawNow();
}

function drawNow(): void {
  const { at, isSlow } = playhead;
  const world = shards.view;
  const since = deafSince();
  draw(world, {
    at,
    isSlow,
    now: now(),
    isUnheard: since !== null,
    headline: headlineOf(world, { at, isSlow, deafSince: since }),
    live: traffic.sample(now() - 250, 500),
    sample: since === null ? traffic.sample(at, isSlow ? 40 : 500) : null,
  });
  for (const input of loadInputs()) input.checked = input.value === world.load;
}

function frame(): void {
  const passedMs = performance.now() - framedAt;
  framedAt += passedMs;
  if (!isWelcome || document.hidden) return;
  // Advance slow motion by the elapsed time, so that dropped frames do not prolong it.
  playhead.advance(playhead.isSlow ? passedMs : FRAME_MS, now(), () => {
    const { at, isSlow } = playhead;
    record(shards.view, traffic, { at, isSlow });
  });
  drawNow();
}

const order = async (command: Order): Promise<void> => {
  // On Kubernetes, a command is as slow as kubectl, so show a progress message.
  const late = setTimeout(() => refuse('In progress…'), LATE_MS);
  const result = await send(command);
  clearTimeout(late);
  if (typeof result !== 'object') return refuse(result);
  refuse(undefined);
  if (await confirm(result)) await Promise.all(result.map(order));
};

function select(shard: number): void {
  shards.selected = shard;
  byId('actions').hidePopover();
  playhead.toLive();
  drawNow();
}

addEventListener('click', ({ target }) => {
  const button = (target as Element).closest('button');
  if (button === null) return;
  const { do: action, part = '', scenario, shard: tile } = button.dataset;
  if (tile !== undefined) return select(Number(tile));
  const shard = shards.selected;
  if (button.matches('.part'))
    return offer(shards.view, button.id, (name) => detailsOf(name, shard));
  if (action === 'live') return playhead.toLive();
  const where = shard === 0 ? {} : { shard };
  if (scenario !== undefined) void order({ do: 'story', story: scenario as Scenario, ...where });
  else void order({ do: action as 'kill', part, ...where });
  byId('actions').hidePopover();
  const isEdge = scenario === 'edge-pause' || /^(nginx|web)/.test(part);
  const scene = isEdge ? '#edges' : part.startsWith('gateway') ? '#gateways' : '.stores';
  if (isUpright()) all(scene)[0]?.scrollIntoView({ behavior: 'smooth' });
});
for (const input of loadInputs()) {
  input.addEventListener('change', () => void order({ do: 'load', load: input.value as Load }));
}

followListings();
void listen(onEvent);
setInterval(frame, FRAME_MS);
