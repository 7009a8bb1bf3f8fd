import { setTimeout as sleep } from 'node:timers/promises';
import {
  EMPTY_GTID_SET,
  formatGtidSet,
  parseGtidSet,
  subtract,
  type GtidSet,
} from '../../common/gtid/set.ts';
import type { Member, MemberPool } from '../../common/mysql-client/connections/connections.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { OutageReplicas } from './outage-reads.ts';

const POLL_MS = 250;
const QUERY = { deadlineMs: 1500 };
/** The maximum replication lag of a replica that serves reads, in milliseconds. */
export const MAX_LAG_MS = 2000;
/** Polling stops when the read port has been unused for this long. */
const IDLE_MS = 10_000;
/**
 * After a failover, read-only sessions wait up to this long for a replica before they fall back to
 * the primary. The wait keeps the new primary free for writes.
 */
const GRACE_MS = 3000;

/** The named lock that `common/servers/mysql/close-clients.sh` takes before a planned restart. */
const LEAVING_LOCK = 'holdfast.leaving';
/**
 * How long a replica that is about to restart may take to close its connections, counted from the
 * release of {@link LEAVING_LOCK}.
 */
const LEAVING_MS = 3000;

/** A GTID set that a replica is known to have, and the time at which it was read on the primary. */
interface Position {
  readonly executed: GtidSet;
  readonly at: number;
}

/**
 * Tracks the replicas that may serve read-only sessions. Normally, these are the replicas that do
 * not lag. While there is no primary, they are the replicas whose data is recent enough.
 */
export class FreshReplicas {
  readonly outageReplicas: OutageReplicas;
  readonly #topology: Topology;
  readonly #positions = new Map<string, Position>();
  /** When each member last announced its restart. */
  readonly #leftAt = new Map<string, number>();
  #usedAt = 0;
  #isPolling = false;
  #firstPoll: Promise<void> | undefined;
  #turn = 0;
  #primary: Primary | undefined;
  #graceEndsAt = 0;

  constructor(topology: Topology, staleReadMs: () => number) {
    this.#topology = topology;
    this.outageReplicas = new OutageReplicas(topology, staleReadMs);
    topology.onChange(() => {
      const primary = topology.primary() ?? this.#primary;
      if (primary === this.#primary) return;
      if (this.#primary !== undefined || this.#isPolling)
        this.#graceEndsAt = performance.now() + GRACE_MS;
      this.#primary = primary;
    });
  }

  /**
   * Whether a replica is expected to become available for reads soon. True just after a failover,
   * while the replicas connect to the new primary.
   */
  get areExpected(): boolean {
    return performance.now() < this.#graceEndsAt;
  }

  /**
   * Starts or continues polling the replicas.
   * @returns a promise that resolves once the replication lag is known, or undefined if the lag is
   * already known
   */
  use(): Promise<void> | undefined {
    this.#usedAt = performance.now();
    if (!this.#isPolling) void this.#pollWhileUsed();
    return this.#firstPoll;
  }

  has(member: Member): boolean {
    return this.#isFresh(member) || this.outageReplicas.has(member);
  }

  /** Whether a replica is about to restart, and therefore gets no new readers. */
  isLeaving({ name }: Member): boolean {
    return performance.now() - (this.#leftAt.get(name) ?? -Infinity) < LEAVING_MS;
  }

  /**
   * While a read-only session runs a statement on a member, watches whether that member freezes.
   * Also keeps polling the replicas during that time. See {@link OutageReplicas.watch}.
   */
  watch(member: () => Member, leave: () => void): Disposable {
    return this.outageReplicas.watch(() => {
      void this.use();
      return member();
    }, leave);
  }

  /** Returns the next replica that is not lagging, in round-robin order. */
  next(): Member | undefined {
    const fresh = this.#fresh();
    this.#turn += 1;
    return fresh[this.#turn % fresh.length]?.member;
  }

  get exist(): boolean {
    return this.#fresh().length > 0 || this.outageReplicas.exist;
  }

  #currentAt({ name }: Member): number {
    return this.#positions.get(name)?.at ?? -Infinity;
  }

  #isFresh(member: Member): boolean {
    return performance.now() - this.#currentAt(member) < MAX_LAG_MS;
  }

  #fresh(): readonly MemberPool[] {
    return this.#topology
      .replicas()
      .filter(({ member }) => this.#isFresh(member) && !this.isLeaving(member));
  }

  async #pollWhileUsed(): Promise<void> {
    this.#isPolling = true;
    const poll = async (): Promise<void> => {
      // Ignore errors. After a failed poll, a replica's recorded position is not updated, so the
      // replica soon counts as lagging.
      await this.#poll().catch(() => undefined);
      await this.outageReplicas.poll((member) => this.#currentAt(member));
    };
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

  /**
   * Checks whether a replica has applied a GTID set that was read on the primary. Such a set can be
   * megabytes long. So if the replica passed a recent check, only the GTIDs added since that check
   * are sent.
   */
  async #check(pool: MemberPool, position: Position): Promise<void> {
    const known = this.#isFresh(pool.member) ? this.#positions.get(pool.member.name) : undefined;
    const missing = formatGtidSet(subtract(position.executed, known?.executed ?? EMPTY_GTID_SET));
    const wait = `SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 0.5) AS isLate,
      IS_FREE_LOCK('${LEAVING_LOCK}') AS stays`;
    const { sets } = await pool.run(wait, [missing], QUERY);
    if (sets[0]?.[0]?.['stays'] === 0) this.#leftAt.set(pool.member.name, performance.now());
    if (sets[0]?.[0]?.['isLate'] === 0) this.#positions.set(pool.member.name, position);
  }
}
