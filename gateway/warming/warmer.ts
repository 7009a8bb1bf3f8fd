import { setTimeout as sleep } from 'node:timers/promises';
import type { Log } from '../../common/mysql-client/log.ts';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import type { GatewayMetrics } from '../monitoring/metrics.ts';
import { WarmingReplica } from './replica.ts';
import type { Sample } from './sample.ts';

const ROUND_MS = 1000;
const MAX_SAMPLES_PER_ROUND = 500;
/** While no replica reads from disk, this fraction of the sample is enough to notice a change. */
const WHILE_WARM = 0.1;
/** A slower read is probably a scan, which would use up the round and cache nothing for long. */
const MAX_READ_MS = 100;
/** The sessions are closed after this many rounds without a sample. */
const IDLE_ROUNDS = 10;

interface Options {
  readonly shard: number;
  readonly topology: Topology;
  readonly metrics: GatewayMetrics;
  readonly log: Log;
  /** The percentage of reads to repeat. 0 turns warming off. */
  readonly percent: () => number;
}

/**
 * Keeps the replicas' buffer pools warm, by repeating a sample of the write port's reads on them.
 * No client waits for it, and none of holdfast's guarantees depends on it.
 */
export class Warmer {
  readonly #options: Options;
  readonly #replicas = new Map<string, WarmingReplica>();
  #samples: Sample[] = [];
  #fraction = WHILE_WARM;
  #isRunning = false;

  constructor(options: Options) {
    this.#options = options;
    // Any replica may be promoted next.
    let epoch: number | undefined;
    options.topology.onChange(() => {
      const current = options.topology.primary()?.epoch;
      if (current !== epoch) this.#stop();
      epoch = current;
    });
    options.metrics.warmingReads.inc({ shard: options.shard }, 0);
  }

  /** Decides at random whether a read that has succeeded on the primary belongs to the sample. */
  selects(elapsedMs: number): boolean {
    return (
      Math.random() * 100 < this.#options.percent() * this.#fraction &&
      elapsedMs <= MAX_READ_MS &&
      this.#samples.length < MAX_SAMPLES_PER_ROUND * this.#fraction
    );
  }

  add(sample: Sample | undefined): void {
    if (sample === undefined) return;
    this.#samples.push(sample);
    if (!this.#isRunning) void this.#runWhileUsed();
  }

  async #runWhileUsed(): Promise<void> {
    this.#isRunning = true;
    for (let idleRounds = 0; idleRounds < IDLE_ROUNDS;) {
      await sleep(ROUND_MS, undefined, { ref: false });
      idleRounds = this.#samples.length === 0 ? idleRounds + 1 : 0;
      if (idleRounds === 0) this.#round();
    }
    this.#stop();
    this.#isRunning = false;
  }

  #round(): void {
    const { topology, metrics, shard, log } = this.#options;
    const samples = this.#samples;
    this.#samples = [];
    for (const pool of topology.replicas()) {
      const replica = this.#replicas.getOrInsertComputed(
        pool.member.name,
        () => new WarmingReplica(pool, log),
      );
      void replica.warm(samples).then((count) => metrics.warmingReads.inc({ shard }, count));
    }
    this.#fraction = this.#replicas.values().some(({ isCold }) => isCold) ? 1 : WHILE_WARM;
  }

  #stop(): void {
    for (const replica of this.#replicas.values()) replica.stop();
    this.#replicas.clear();
  }
}
