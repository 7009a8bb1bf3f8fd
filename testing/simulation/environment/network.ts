import type { Random } from '../../../drills/random.ts';
import type { Process, Timeline } from './timeline.ts';

/** How many members there are. */
export const N = 3;

/**
 * The host numbers of the first operator, the clients, and the other site's gateway. Members are
 * numbered from 0.
 */
export const HOST = { operators: 8, clients: 12, peer: 13 } as const;

/** One direction of a connection between two hosts. Packets arrive in the order sent. */
export interface Way {
  readonly from: number;
  readonly to: number;
  last: number;
}

/** Packet latency is up to `FAST_MS`, and with probability `SLOW_CHANCE` up to `SLOW_MS` more. */
const FAST_MS = 0.6;
const SLOW_MS = 40;
const SLOW_CHANCE = 0.004;
/** After a partition heals, packets are retransmitted within this time. */
const RETRANSMIT_MS = 250;

/**
 * The network between members, operators and clients. As with TCP, packets can be delayed but are
 * eventually delivered.
 */
export class Network {
  readonly #timeline: Timeline;
  readonly #random: Random;
  /** The partitioned directions by host pair, with their start time and undelivered packets. */
  readonly #cuts = new Map<number, { readonly since: number; readonly held: (() => void)[] }>();
  /** Extra latency for every packet, in milliseconds. */
  slowness = 0;

  constructor(timeline: Timeline, random: Random) {
    this.#timeline = timeline;
    this.#random = random;
  }

  /** Sends a packet. `call` runs when it arrives. */
  send(way: Way, call: () => void, process?: Process): void {
    const cut = this.#cuts.size === 0 ? undefined : this.#cuts.get(key(way));
    if (cut !== undefined)
      cut.held.push(() =>
        this.#deliver(way, call, process, this.#random.between(1, RETRANSMIT_MS)),
      );
    else this.#deliver(way, call, process, this.#latency());
  }

  /** Whether packets from one host to the other are blocked. */
  isCut(from: number, to: number): boolean {
    return this.#cuts.has(key({ from, to }));
  }

  /** When packets in this direction became blocked, or undefined if they are not. */
  cutSince(from: number, to: number): number | undefined {
    return this.#cuts.get(key({ from, to }))?.since;
  }

  cut(from: number, to: number): void {
    if (!this.isCut(from, to))
      this.#cuts.set(key({ from, to }), { since: this.#timeline.now, held: [] });
  }

  heal(from: number, to: number): void {
    const held = this.#cuts.get(key({ from, to }))?.held ?? [];
    this.#cuts.delete(key({ from, to }));
    for (const retransmit of held) retransmit();
  }

  /** Drops the blocked packets of a machine that has lost power. */
  forget(from: number): void {
    for (const [at, { held }] of this.#cuts) if (Math.floor(at / HOSTS) === from) held.length = 0;
  }

  healAll(): void {
    for (const at of this.#cuts.keys()) this.heal(Math.floor(at / HOSTS), at % HOSTS);
    this.slowness = 0;
  }

  #latency(): number {
    const usual = this.#random.between(0.05, FAST_MS) + this.slowness;
    return this.#random.chance(SLOW_CHANCE) ? usual + this.#random.between(0, SLOW_MS) : usual;
  }

  // oxlint-disable-next-line max-params -- called for each packet
  #deliver(way: Way, call: () => void, process: Process | undefined, ms: number): void {
    const at = Math.max(this.#timeline.now + ms, way.last);
    way.last = at;
    this.#timeline.after(at - this.#timeline.now, call, process, 'packet');
  }
}

const HOSTS = 16;
const key = ({ from, to }: { readonly from: number; readonly to: number }): number =>
  from * HOSTS + to;
