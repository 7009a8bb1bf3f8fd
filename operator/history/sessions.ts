import { setTimeout as sleep } from 'node:timers/promises';
import type { HistoryEntry, SessionCounts } from '../../common/history/entry.ts';
import { FAILOVERS_PATH, type GatewayReport } from '../../common/history/gateway-report.ts';
import { fetchJsonFrom } from '../../common/system/http.ts';

/** The pause before each count doubles from the first to the longest, ms. */
const PAUSE_MS = { first: 250, longest: 5000 } as const;
/** Counting ends after this time, even if sessions have not moved, ms. */
const COUNTING_MS = 600_000;
const TIMEOUT_MS = 2000;
/** The number of gateways that `incomplete` names, which bounds the size of an entry. */
const NAMED = 3;

/** A gateway's metrics port. A pod that has not started has no host. */
export interface GatewayEndpoint {
  readonly name: string;
  readonly host: string | undefined;
  readonly port: number;
}

/** The gateways that serve this operator's shard. */
export interface Gateways {
  readonly shard: number;
  readonly list: () => Promise<readonly GatewayEndpoint[]>;
}

/** One gateway's part of the counts. */
interface Share extends Omit<SessionCounts, 'incomplete'> {
  /** Why sessions may be missing, as words that follow the gateway's name. */
  readonly gap?: string;
  /** Another query would not change the share. */
  readonly isFinal: boolean;
}

const NONE = { continued: 0, aborted: 0, closed: 0, pending: 0 } as const;
const missing = (gap: string, isFinal: boolean): Share => ({ ...NONE, gap, isFinal });

function shareIn(report: GatewayReport, shard: number, entry: HistoryEntry): Share {
  const { at, code, durationMs = 0, failover } = entry;
  const epoch = failover?.epoch ?? 0;
  const seen = report.shards[shard] ?? [];
  const counts = seen.find((one) => one.epoch === epoch);
  const isNewer = Date.now() - report.uptimeMs > Date.parse(at) - durationMs;
  // In a cold start of the whole installation, the gateways start too, and have lost nothing.
  if (isNewer && code === 'COLD_START') return { ...NONE, isFinal: true };
  if (isNewer) return missing('has restarted', true);
  if (counts !== undefined) return { ...counts, isFinal: counts.pending === 0 };
  return seen.some((one) => one.epoch > epoch)
    ? missing('counted its sessions in the next failover', true)
    : missing('has not found the new primary', false);
}

/** @returns undefined if the gateway does not respond */
async function query(
  { host, port }: GatewayEndpoint,
  shard: number,
  entry: HistoryEntry,
): Promise<Share | undefined> {
  if (host === undefined) return undefined;
  try {
    const report = await fetchJsonFrom({ host, port }, FAILOVERS_PATH, TIMEOUT_MS);
    return shareIn(report as GatewayReport, shard, entry);
  } catch {
    return undefined;
  }
}

/** The counts that a gateway has reported stay, even if it fails before its last session has moved. */
function updated(before: Share | undefined, now: Share | undefined): Share {
  if (now === undefined) return { ...(before ?? missing('', false)), gap: 'did not respond' };
  if (before === undefined || now.gap === undefined) return now;
  return { ...before, gap: now.gap, isFinal: now.isFinal };
}

function total(shares: ReadonlyMap<string, Share>): SessionCounts {
  const sum = (field: keyof typeof NONE): number =>
    shares.values().reduce((all, share) => all + share[field], 0);
  const gaps = [...shares].flatMap(([name, { gap }]) => (gap ? [`${name} ${gap}`] : [])).sort();
  const more = gaps.length > NAMED ? [`${gaps.length - NAMED} more`] : [];
  return {
    continued: sum('continued'),
    aborted: sum('aborted'),
    closed: sum('closed'),
    pending: sum('pending'),
    incomplete: [...gaps.slice(0, NAMED), ...more],
  };
}

/**
 * Queries the gateways after a change of the primary, until all their sessions have moved.
 * @returns the counts, each time that they have changed
 */
export async function* countSessions(
  entry: HistoryEntry,
  { shard, list }: Gateways,
  signal: AbortSignal,
): AsyncGenerator<SessionCounts, void> {
  const shares = new Map<string, Share>();
  const endsAt = performance.now() + COUNTING_MS;
  let last = '';
  for (let round = 0; performance.now() < endsAt && !signal.aborted; round += 1) {
    // An abort ends only the pause, so that an operator that shuts down counts once more.
    const pauseMs = Math.min(PAUSE_MS.first * 2 ** round, PAUSE_MS.longest);
    await sleep(pauseMs, undefined, { signal }).catch(() => undefined);
    const gateways = await list().catch(() => undefined);
    if (gateways === undefined) continue;
    await Promise.all(
      gateways.map(async (gateway) => {
        const before = shares.get(gateway.name);
        if (before?.isFinal !== true)
          shares.set(gateway.name, updated(before, await query(gateway, shard, entry)));
      }),
    );
    const counts = total(shares);
    if (JSON.stringify(counts) !== last) yield counts;
    last = JSON.stringify(counts);
    if (shares.values().every(({ isFinal }) => isFinal)) return;
  }
}
