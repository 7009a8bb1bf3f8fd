import type { DashboardEvent } from '../protocol.ts';
import { FAULTS } from '../words.ts';
import { byId } from './elements.ts';
import type { Received } from './received.ts';
import { heightFor, railOf, timelineSvg, type Column, type Mark } from './timeline-svg.ts';
import type { Sample } from './traffic.ts';

/** The number of timeline columns to keep. Each frame adds one. */
const KEPT = 300;
const TICK_MS = 5000;
const NONE: Sample = { reads: 0, writes: 0, held: 0, slowestRead: 0, slowestWrite: 0 };

const columns: Column[] = [];
let marks: Mark[] = [];
/** The last nginx that held the virtual IP. */
let holder: string | undefined;

/** Queues a marker for the next timeline column if the event is notable. */
export function markNews(news: DashboardEvent, got: Received): void {
  if (news.kind === 'fault') {
    const text = `${news.part} ${FAULTS[news.fault].done}`;
    marks.push({ kind: 'fault', text: got.withShard(text, news.shard ?? 0) });
  }
  if (news.kind === 'said') marks.push({ kind: 'fault', text: news.text });
  const next = got.whole?.virtualIp?.holder ?? holder;
  if (holder !== undefined && next !== holder) marks.push({ kind: 'move', text: `IP → ${next}` });
  holder = next;
}

function railsOf({ shards }: Received): Column['rails'] {
  const rails = [...shards].flatMap(([shard, { view }]) =>
    view.parts.map(({ name, role, level }) => {
      const duty = name === view.virtualIp?.holder ? 'holder' : (role ?? '');
      return [railOf(name, shard), level === 'healthy' ? duty : level] as const;
    }),
  );
  return Object.fromEntries(rails);
}

/**
 * Adds a timeline column.
 * @param sample the test clients' traffic, or null if it is unknown
 * @param isCurrent false while the event stream is silent
 */
export function record(got: Received, at: number, sample: Sample | null, isCurrent: boolean): void {
  const { verdict, load, gateway, connections, isDatabaseOnly } = got;
  columns.push({
    ...(sample ?? NONE),
    at,
    marks,
    connections,
    isBlank: sample === null && load !== 'off' && !isDatabaseOnly,
    waiting: gateway?.waiting ?? 0,
    failed: (verdict?.failed ?? 0) + (verdict?.endedWithEdge ?? 0),
    rails: isCurrent ? railsOf(got) : {},
  });
  marks = [];
  if (columns.length > KEPT) columns.shift();
}

export function drawTimeline(got: Received): void {
  const { whole, isUnmeasured } = got;
  const gateways = isUnmeasured ? got.ofKind('gateway') : [];
  const edges = whole?.virtualIp === undefined ? [] : got.ofKind('nginx');
  const names = [...edges, ...gateways, ...got.ofKind('mysql')].map(({ name }) => name);
  const lanes = !isUnmeasured ? 'clients' : gateways.length > 0 ? 'gateway' : 'none';
  const svg = byId('timeline');
  svg.style.height = `${heightFor({ names, lanes })}px`;
  const shard = whole?.shards === undefined ? undefined : got.selected;
  const width = svg.clientWidth;
  svg.innerHTML = timelineSvg(columns, { names, shard, lanes, width, tickMs: TICK_MS });
}
