import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../mysql-client/connections.ts';
import type { Topology } from '../mysql-client/topology.ts';

const POLL_MS = 250;
const QUERY = { deadlineMs: 1500 };
/** A replica is used while it has every transaction that the primary had so long ago. */
const MAX_LAG_MS = 2000;
/** Polling ends when the read port has not been used for so long. */
const IDLE_MS = 10_000;

/** The replicas that are not lagging. */
export class FreshReplicas {
  readonly #topology: Topology;
  /** By member, a moment at which the primary had nothing that the member lacks now. */
  readonly #caughtUpTo = new Map<string, number>();
  #usedAt = 0;
  #isPolling = false;
  #turn = 0;

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  has({ name }: Member): boolean {
    this.#use();
    return performance.now() - (this.#caughtUpTo.get(name) ?? -Infinity) < MAX_LAG_MS;
  }

  /** One of them, in turn. */
  next(): Member | undefined {
    const fresh = this.#topology.replicas().filter(({ member }) => this.has(member));
    this.#turn += 1;
    return fresh[this.#turn % fresh.length]?.member;
  }

  #use(): void {
    this.#usedAt = performance.now();
    if (!this.#isPolling) void this.#pollWhileUsed();
  }

  async #pollWhileUsed(): Promise<void> {
    this.#isPolling = true;
    while (performance.now() - this.#usedAt < IDLE_MS) {
      // A member that fails expires.
      await this.#poll().catch(() => undefined);
      await sleep(POLL_MS, undefined, { ref: false });
    }
    this.#isPolling = false;
  }

  async #poll(): Promise<void> {
    const at = performance.now();
    const primary = this.#topology.primary();
    const result = await primary?.pool.run('SELECT @@global.gtid_executed AS executed', [], QUERY);
    const executed = result?.sets[0]?.[0]?.['executed'];
    if (executed === undefined) return;
    const wait = 'SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 0.5) AS isLate';
    await Promise.allSettled(
      this.#topology.replicas().map(async (pool) => {
        const { sets } = await pool.run(wait, [executed], QUERY);
        if (Number(sets[0]?.[0]?.['isLate']) === 0) this.#caughtUpTo.set(pool.member.name, at);
      }),
    );
  }
}
