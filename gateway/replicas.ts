import { setTimeout as sleep } from 'node:timers/promises';
import {
  EMPTY_GTID_SET,
  formatGtidSet,
  parseGtidSet,
  subtract,
  type GtidSet,
} from '../common/gtid.ts';
import type { Member, MemberPool } from '../mysql-client/connections.ts';
import type { Topology } from '../mysql-client/topology.ts';

const POLL_MS = 250;
const QUERY = { deadlineMs: 1500 };
/** A replica is used while it has every transaction that the primary had so long ago. */
const MAX_LAG_MS = 2000;
/** Polling ends when the read port has not been used for so long. */
const IDLE_MS = 10_000;
/** After a failover, readers wait so long for a replica, and leave the primary to the writers. */
const GRACE_MS = 3000;

/** What a member was last seen to have, and when the primary had no more than that. */
interface Position {
  readonly executed: GtidSet;
  readonly at: number;
}

/** The replicas that are not lagging. */
export class FreshReplicas {
  readonly #topology: Topology;
  readonly #positions = new Map<string, Position>();
  #usedAt = 0;
  #isPolling = false;
  #firstPoll: Promise<void> | undefined;
  #turn = 0;
  #epoch: number | undefined;
  #graceEndsAt = 0;

  constructor(topology: Topology) {
    this.#topology = topology;
    topology.onChange(() => {
      const epoch = topology.primary()?.epoch ?? this.#epoch;
      if (epoch === this.#epoch) return;
      if (this.#epoch !== undefined) this.#graceEndsAt = performance.now() + GRACE_MS;
      this.#epoch = epoch;
    });
  }

  /** Whether a replica is likely to follow the new primary in a moment. */
  get areExpected(): boolean {
    return performance.now() < this.#graceEndsAt;
  }

  /** Keeps the polling on. @returns a promise while the lag is unknown because it had stopped */
  use(): Promise<void> | undefined {
    this.#usedAt = performance.now();
    if (!this.#isPolling) void this.#pollWhileUsed();
    return this.#firstPoll;
  }

  has({ name }: Member): boolean {
    return performance.now() - (this.#positions.get(name)?.at ?? -Infinity) < MAX_LAG_MS;
  }

  /** One of them, in turn. */
  next(): Member | undefined {
    const fresh = this.#fresh();
    this.#turn += 1;
    return fresh[this.#turn % fresh.length]?.member;
  }

  get exist(): boolean {
    return this.#fresh().length > 0;
  }

  #fresh(): readonly MemberPool[] {
    return this.#topology.replicas().filter(({ member }) => this.has(member));
  }

  async #pollWhileUsed(): Promise<void> {
    this.#isPolling = true;
    // A member that fails expires.
    const poll = (): Promise<void> => this.#poll().catch(() => undefined);
    await (this.#firstPoll = poll());
    this.#firstPoll = undefined;
    while (performance.now() - this.#usedAt < IDLE_MS) {
      await sleep(POLL_MS, undefined, { ref: false });
      await poll();
    }
    this.#isPolling = false;
  }

  async #poll(): Promise<void> {
    const at = performance.now();
    const primary = this.#topology.primary();
    const result = await primary?.pool.run('SELECT @@global.gtid_executed AS executed', [], QUERY);
    const text = result?.sets[0]?.[0]?.['executed'];
    if (typeof text !== 'string') return;
    const position = { executed: parseGtidSet(text), at };
    await Promise.allSettled(this.#topology.replicas().map((pool) => this.#check(pool, position)));
  }

  /** A GTID set can have megabytes, so a fresh replica is only sent what is new. */
  async #check(pool: MemberPool, position: Position): Promise<void> {
    const known = this.has(pool.member) ? this.#positions.get(pool.member.name) : undefined;
    const missing = formatGtidSet(subtract(position.executed, known?.executed ?? EMPTY_GTID_SET));
    const wait = 'SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 0.5) AS isLate';
    const { sets } = await pool.run(wait, [missing], QUERY);
    if (sets[0]?.[0]?.['isLate'] === 0) this.#positions.set(pool.member.name, position);
  }
}
