import type { Load, News, Order, Scenario } from '../protocol.ts';
import { Playhead } from '../world/playhead.ts';
import { Shards } from '../world/shards.ts';
import { TrafficMemory } from '../world/traffic.ts';
import { headlineOf } from '../world/words.ts';
import { offer } from './actions.ts';
import { all, byId, isUpright, loadInputs } from './elements.ts';
import { draw, refuse } from './picture.ts';
import { detailsOf, listen, send } from './stream.ts';
import { markNews, record } from './timeline.ts';

/** Few frames: the dashboard shares its cores with what it shows. */
const FRAME_MS = 75;
/** News come twice a second; after so long without any the dashboard says that it does not know. */
const DEAF_MS = 1500;
const LATE_MS = 200;

const shards = new Shards();
const traffic = new TrafficMemory();
const playhead = new Playhead((news) => {
  shards.apply(news);
  markNews(news, shards.view);
});

/** What the clock of whoever tells the news is ahead of the browser's, in milliseconds. */
let ahead = 0;
let heardAt = Date.now();
let isWelcome = false;
/** Time of the last frame, by the browser's clock. */
let framedAt = performance.now();

const now = (): number => Date.now() + ahead;
const deafSince = (): number | null => (Date.now() - heardAt > DEAF_MS ? heardAt + ahead : null);

function hear(news: News): void {
  heardAt = Date.now();
  if (news.kind === 'hello' || news.kind === 'beat') ahead = news.at - heardAt;
  if (news.kind === 'hello') isWelcome = true;
  if (news.kind === 'traffic') traffic.add(news.at, news.moments);
  playhead.add(news, shards.selected);
  // Who presses a button does not wait for the next frame.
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
  // A busy machine draws fewer frames. Slow motion takes no longer for that.
  playhead.advance(playhead.isSlow ? passedMs : FRAME_MS, now(), () => {
    const { at, isSlow } = playhead;
    record(shards.view, traffic, { at, isSlow });
  });
  drawNow();
}

const order = async (asked: Order): Promise<void> => {
  // On Kubernetes an action takes as long as kubectl.
  const late = setTimeout(() => refuse('In progress…'), LATE_MS);
  const why = await send(asked);
  clearTimeout(late);
  refuse(why);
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
  const { do: action, part = '', story: scenario, shard: tile } = button.dataset;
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

void listen(hear);
setInterval(frame, FRAME_MS);
