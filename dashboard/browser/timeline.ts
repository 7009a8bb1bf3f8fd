import type { DashboardEvent } from '../protocol.ts';
import { FAULTS } from '../world/faults.ts';
import { columnOf, heightFor, timelineSvg, type Column, type Mark } from '../world/timeline.ts';
import type { TrafficMemory } from '../world/traffic.ts';
import type { World } from '../world/world.ts';
import { byId } from './elements.ts';

/**
 * The number of timeline columns to keep. Each frame adds a column, so the timeline covers less
 * time during slow-motion playback.
 */
const KEPT = 600;
/** The window over which request rates are averaged. */
const SPAN_MS = 500;
const SLOW_SPAN_MS = 40;
const TICK_MS = 5000;

const columns: Column[] = [];
let marks: Mark[] = [];
/** The last nginx that held the virtual IP. */
let holder: string | undefined;

/**
 * Queues a marker for the next timeline column if the event is notable.
 * @param world used to name the shard if there are several
 */
export function markNews(news: DashboardEvent, world?: World): void {
  const shard = news.shard ?? 0;
  if (news.kind === 'fault') {
    const text = `${news.part} ${FAULTS[news.fault].done}`;
    marks.push({ kind: 'fault', text: world?.withShard(text, shard) ?? text });
  }
  if (news.kind === 'step') {
    const isShown = shard === (world?.shard ?? 0);
    marks.push({ kind: 'step', text: isShown ? news.step : `Shard ${shard}: ${news.step}` });
  }
  if (news.kind === 'gateway' && news.episode !== undefined) {
    const { held } = news.episode;
    marks.push({ kind: 'move', text: held > 0 ? `gateway held ${held}` : 'gateway recovery' });
  }
  if (news.kind !== 'virtual-ip') return;
  const next = news.virtualIp?.holder ?? holder;
  if (holder !== undefined && next !== holder) marks.push({ kind: 'move', text: `IP → ${next}` });
  holder = next;
}

/**
 * Adds a timeline column for the displayed time `at`. Slow-motion playback jumps back in time, so
 * any columns after `at` are dropped first. Also lets the view model observe the traffic.
 */
export function record(
  world: World,
  traffic: TrafficMemory,
  { at, isSlow }: { readonly at: number; readonly isSlow: boolean },
): void {
  while ((columns.at(-1)?.at ?? 0) > at) columns.pop();
  world.observe(traffic, at);
  const forMs = isSlow ? SLOW_SPAN_MS : SPAN_MS;
  columns.push(columnOf(world, traffic, { at, isSlow, marks, forMs }));
  marks = [];
  if (columns.length > KEPT) columns.shift();
}

export function drawTimeline(world: World): void {
  const { virtualIp, isUnmeasured } = world;
  const gateways = isUnmeasured ? world.names('gateway') : [];
  const edges = virtualIp === null ? [] : world.names('nginx');
  const names = [...edges, ...gateways, ...world.names('mysql')];
  const lanes = !isUnmeasured ? 'clients' : gateways.length > 0 ? 'gateway' : 'none';
  const svg = byId('timeline');
  svg.style.height = `${heightFor({ names, lanes })}px`;
  const shard = world.shards.length === 0 ? undefined : world.shard;
  svg.innerHTML = timelineSvg(columns, {
    names,
    shard,
    lanes,
    width: svg.clientWidth,
    tickMs: TICK_MS,
  });
}
