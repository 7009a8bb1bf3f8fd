import { throttlingIn } from '../../platform/status/throttling.ts';
import type { GatewayCounts, GatewayView, DashboardEvent } from '../protocol.ts';
import { connectionsOf, counted, outcomesText } from '../world/gateway.ts';
import type { Entry } from './event-log.ts';
import type { Fact } from './facts.ts';
import { readGatewayMetrics, type GatewayReading } from './gateway-metrics.ts';
import type { SeenGateway } from './platform.ts';

const NONE: GatewayCounts = { held: 0, resume: 0, replay: 0, committed: 0, abort: 0, close: 0 };
const KEYS = Object.keys(NONE) as readonly (keyof GatewayCounts)[];

/**
 * The gateway's counts for one failover (an episode) are reported after this long, even if they are
 * still increasing.
 */
const MAX_EPISODE_MS = 10_000;

const add = (a: GatewayCounts, b: GatewayCounts, factor = 1): GatewayCounts =>
  KEYS.reduce((sum, key) => ({ ...sum, [key]: a[key] + b[key] * factor }), NONE);

const isNone = (counts: GatewayCounts): boolean => KEYS.every((key) => counts[key] === 0);

function throttledIn({ processes }: SeenGateway): Pick<GatewayView, 'throttled'> {
  const shards = throttlingIn(processes.map(({ metrics }) => metrics ?? ''));
  return shards.length === 0
    ? {}
    : { throttled: shards.reduce((sum, one) => sum + one.sessions, 0) };
}

/**
 * Tracks the metrics of the gateway processes. During a failover, a gateway holds (delays)
 * statements. A hold can begin and end between two polls, so holds are detected from counter
 * increases. An episode is the sum of the increases during one failover.
 */
export class GatewayWatch {
  /** The last reading of each process. */
  readonly #last = new Map<string, GatewayReading & { readonly start: string }>();
  /** Processes that were read since {@link resume}. */
  readonly #followed = new Set<string>();
  #total = NONE;
  #episode: { readonly since: number; readonly counts: GatewayCounts } | undefined;
  #view: GatewayView | null = null;

  get view(): GatewayView | null {
    return this.#view;
  }

  /**
   * Call when polling resumes after the dashboard had no viewers. Counter increases from that
   * period are added to the totals, but not reported as a failover.
   */
  resume(): void {
    this.#followed.clear();
    this.#episode = undefined;
  }

  /**
   * Records one poll of the gateways' metrics.
   * @returns the event to publish, or undefined if nothing has changed
   */
  update(seen: SeenGateway | null, at: number): (DashboardEvent & { kind: 'gateway' }) | undefined {
    const before = JSON.stringify(this.#view);
    const connections: Record<string, number> = {};
    let waiting = 0;
    let increase = NONE;
    for (const { name, start, metrics } of seen?.processes ?? []) {
      if (metrics === null) continue;
      const reading = readGatewayMetrics(metrics);
      connections[name] = reading.connections;
      waiting += reading.waiting;
      increase = add(increase, this.#take(name, start, reading));
    }
    this.#view = seen && {
      address: seen.address,
      readAddress: seen.readAddress,
      connections,
      waiting,
      ...throttledIn(seen),
      counts: this.#total,
    };
    const episode = this.#finishedEpisode(increase, waiting, at);
    if (episode === undefined && JSON.stringify(this.#view) === before) return undefined;
    return { kind: 'gateway', at, gateway: this.#view, ...(episode && { episode }) };
  }

  /** Returns the details of a gateway process, or an empty list for any other component. */
  factsOf(name: string): readonly Fact[] {
    const view = this.#view;
    const counts = this.#last.get(name)?.counts;
    const connections = view?.connections[name];
    if (view === null || counts === undefined || connections === undefined) return [];
    return [
      ['address', `${view.address}; reads from replicas: ${view.readAddress}`],
      ['connections', `${connections} of ${connectionsOf(view)}`],
      ['held', counted(counts.held, 'statement')],
      ['recoveries', outcomesText(counts) || 'none'],
    ];
  }

  /**
   * Records one gateway process's metrics.
   * @returns the counter increases to attribute to the current failover
   */
  #take(name: string, start: string, reading: GatewayReading): GatewayCounts {
    const last = this.#last.get(name);
    const isSameProcess =
      last?.start === start && KEYS.every((key) => reading.counts[key] >= last.counts[key]);
    const increase = isSameProcess ? add(reading.counts, last.counts, -1) : reading.counts;
    const wasFollowed = this.#followed.has(name);
    this.#last.set(name, { ...reading, start });
    this.#followed.add(name);
    this.#total = add(this.#total, increase);
    return wasFollowed ? increase : NONE;
  }

  /**
   * Returns the gateway's counts for a failover once it is over: no session is waiting, and the
   * counters have stopped changing.
   */
  #finishedEpisode(
    increase: GatewayCounts,
    waiting: number,
    at: number,
  ): GatewayCounts | undefined {
    const { since = at, counts: earlier = NONE } = this.#episode ?? {};
    const counts = add(earlier, increase);
    const hasOutcome = !isNone({ ...counts, held: 0 });
    if (!hasOutcome && (waiting > 0 || isNone(counts))) {
      this.#episode = { since: at, counts };
      return undefined;
    }
    const isAtRest = hasOutcome && waiting === 0 && isNone(increase);
    const isOver = isAtRest || at - since >= MAX_EPISODE_MS;
    this.#episode = isOver ? undefined : { since, counts };
    // Report a failover only if a session was recovered or closed. Delayed statements alone do not
    // prove a failover, because the gateway also briefly delays a statement that `KILL` ended.
    return isOver && hasOutcome ? counts : undefined;
  }
}

/** Formats the gateway's counts during a failover as an event log entry. */
export function entryOfEpisode(counts: GatewayCounts, at: number): Entry {
  const { held, resume, replay, committed, abort, close } = counts;
  const recovered = resume + replay + committed + abort;
  const actions = [
    held > 0 && `held ${counted(held, 'statement')}`,
    recovered > 0
      ? `recovered ${counted(recovered, 'session')}`
      : `closed ${counted(close, 'connection')}`,
  ];
  return {
    at,
    sign: abort + close > 0 ? 'cut' : 'yes',
    text: `The gateway ${actions.filter(Boolean).join(' and ')}`,
    more: `${outcomesText(counts)}.`,
  };
}
