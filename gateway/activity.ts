import type { Topology } from '../common/mysql-client/topology/topology.ts';
import { everyTick } from './tick.ts';

/** A shard comes to rest after this many seconds without work. */
const IDLE_TICKS = 5;

/** Tracks whether a shard's clients are working. Idle connections, as in a pool, are not. */
export class Activity {
  readonly #topology: Topology;
  #idleTicks = IDLE_TICKS;

  /** @param areQuiet whether no session has a statement in flight or an open transaction */
  constructor(topology: Topology, areQuiet: () => boolean) {
    this.#topology = topology;
    everyTick(() => {
      if (this.isResting) return;
      this.#idleTicks = areQuiet() ? this.#idleTicks + 1 : 0;
      void topology.refresh();
    });
  }

  get isResting(): boolean {
    return this.#idleTicks >= IDLE_TICKS;
  }

  /** Records a login or a command. */
  note(): void {
    if (this.isResting) void this.#topology.refresh();
    this.#idleTicks = 0;
  }
}
