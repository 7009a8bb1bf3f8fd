import { count, subtract, type GtidSet } from '../../common/gtid/set.ts';
import type { SyncProxyReport } from '../../common/mysql/sync-proxy.ts';
import { responding, type MemberObservation } from '../decide/observation.ts';
import { describeFallback } from '../decide/repair/sync-proxy.ts';

/** The number of samples that are kept. Under constant writes, they cover about a minute. */
const MAX_SAMPLES = 60;
/** How long a sample is kept while few or no writes arrive, ms. */
const MAX_AGE_MS = 15 * 60_000;

/** How a replica syncs its relay log. Only syncs in the sync proxy are measured. */
export interface RelayLogSync {
  readonly usesProxy: boolean;
  /** Why the replica has fallen back to a direct connection, worded to follow "its sync proxy". */
  readonly bypassReason: string | null;
  /** The median of the samples' mean sync durations; null without samples. */
  readonly latencyMs: number | null;
  /** Transactions received per sync; null without samples. */
  readonly groupSize: number | null;
  /** The number of recent polling intervals in which a sync completed. */
  readonly samples: number;
  /** The age of the sync in flight; null if there is none. */
  readonly syncingMs: number | null;
}

/** The increase of the counters between two polls. */
interface SyncSample {
  readonly at: number;
  readonly syncs: number;
  readonly syncMs: number;
  readonly transactions: number;
}

type Counters = SyncProxyReport & { readonly received: GtidSet };

/** The current counters of a member that responds, and replicates through a responding proxy. */
function countersOf({ contact, status, syncProxy }: MemberObservation): Counters | undefined {
  if (contact.kind !== 'answers' || status?.receiver.isProxied !== true) return undefined;
  if (syncProxy?.responds !== true || syncProxy.report === undefined) return undefined;
  return { ...syncProxy.report, received: status.received };
}

const rounded = (value: number): number => Math.round(value * 1000) / 1000;

function statisticsOf(
  samples: readonly SyncSample[],
): Pick<RelayLogSync, 'latencyMs' | 'groupSize' | 'samples'> {
  const latencies = samples.map(({ syncMs, syncs }) => syncMs / syncs).toSorted((a, b) => a - b);
  const median = latencies[Math.floor((latencies.length - 1) / 2)];
  if (median === undefined) return { latencyMs: null, groupSize: null, samples: 0 };
  const total = (key: 'transactions' | 'syncs'): number =>
    samples.reduce((sum, sample) => sum + sample[key], 0);
  return {
    latencyMs: rounded(median),
    groupSize: rounded(total('transactions') / total('syncs')),
    samples: samples.length,
  };
}

/**
 * Derives one member's recent sync latency and group size from its proxy's counters. Times are on
 * the operator's monotonic clock, ms. This class does no I/O.
 */
export class SyncHistory {
  #baseline: Counters | undefined;
  #samples: readonly SyncSample[] = [];

  /** Adds a sample if the proxy has completed a sync since the previous one. */
  record(member: MemberObservation, at: number): void {
    const before = this.#baseline;
    const now = countersOf(member);
    // Keep the baseline, so that transactions that await their sync count toward the next sample.
    if (now?.syncs === before?.syncs) return;
    this.#baseline = now;
    if (now === undefined || before === undefined) return;
    const syncs = now.syncs - before.syncs;
    const syncMs = now.syncMs - before.syncMs;
    const hasRestarted = syncs < 0 || syncMs < 0;
    if (hasRestarted) return;
    const transactions = count(subtract(now.received, before.received));
    this.#samples = [...this.#samples, { at, syncs, syncMs, transactions }].slice(-MAX_SAMPLES);
  }

  /** Returns null for a member that is unreachable or has no running receiver, such as a primary. */
  describe(member: MemberObservation, now: number): RelayLogSync | null {
    const [replica] = responding([member]);
    if (replica === undefined || replica.status.receiver.state === 'off') return null;
    const usesProxy = replica.status.receiver.isProxied;
    const isBypassed = describeFallback(replica).length > 0;
    const syncingMs = countersOf(member)?.syncingMs ?? null;
    return {
      usesProxy,
      bypassReason: isBypassed ? (member.syncProxy?.problem ?? null) : null,
      ...statisticsOf(usesProxy ? this.#samples.filter(({ at }) => now - at < MAX_AGE_MS) : []),
      syncingMs: syncingMs === null ? null : Math.round(syncingMs),
    };
  }
}
