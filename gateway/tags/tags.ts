import { setTimeout as sleep } from 'node:timers/promises';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { ConnectionLost } from '../errors.ts';
import type { Lease } from '../failover/lease.ts';
import { loginError } from '../members/primary.ts';
import { TagPool } from './pool.ts';
import { takeSurvey, type Survey } from './survey.ts';

const RETRY_MS = 100;
/**
 * How long a login waits for the gateway to write its lease, the row that reserves its GTID tags.
 * After this time the login proceeds without a tag, so that clients can still read from a primary
 * whose commits hang.
 */
const ACQUIRE_MS = 5000;

/** Provides the pool of GTID tags for each epoch. */
export class Tags {
  readonly #topology: Topology;
  readonly #lease: Lease;
  /**
   * Maps pools of GTID tags to their epochs. A pool stays here until the final number of commits
   * under each of its tags has been read from a later primary.
   */
  readonly #open = new Map<TagPool, number>();
  #epoch = 0;
  #opening: Promise<TagPool> | undefined;
  #pool: TagPool | undefined;

  constructor(topology: Topology, lease: Lease) {
    this.#topology = topology;
    this.#lease = lease;
  }

  /**
   * Returns the pool of GTID tags for the primary's epoch, and opens the pool on first use.
   * @throws ServerError at `max_connections`, and ConnectionLost for other failures (see {@link
   * loginError})
   */
  async poolFor(primary: Primary): Promise<TagPool> {
    if (primary.epoch < this.#epoch) throw new ConnectionLost();
    if (primary.epoch > this.#epoch) this.#forget();
    this.#epoch = primary.epoch;
    const opening = (this.#opening ??= this.#openPool(primary));
    try {
      return await opening;
    } catch (cause) {
      if (opening === this.#opening) this.#forget();
      throw loginError(cause);
    }
  }

  /** Discards a tag pool after the primary has rejected the gateway's lease. */
  wasRevoked(pool: TagPool): void {
    if (pool !== this.#pool) return;
    this.#forget();
    this.#lease.wasRevoked();
  }

  #forget(): void {
    this.#opening = undefined;
    this.#pool = undefined;
  }

  async #openPool(primary: Primary): Promise<TagPool> {
    const survey = (): Promise<Survey> => takeSurvey(this.#topology, primary, this.#lease.process);
    let latest = await survey();
    const acquired = latest.lease === undefined ? this.#lease.acquire(primary) : undefined;
    if (acquired && (await Promise.race([acquired, sleep(ACQUIRE_MS, false)])))
      latest = await survey();
    if (primary.epoch < this.#epoch) throw new ConnectionLost();
    for (const [earlier, epoch] of this.#open) {
      if (epoch === primary.epoch) continue;
      earlier.successor = latest;
      this.#open.delete(earlier);
    }
    const pool = new TagPool(latest, survey);
    this.#open.set(pool, primary.epoch);
    this.#pool = pool;
    if (latest.lease === undefined) void this.#acquireLater(pool, primary, acquired);
    return pool;
  }

  /**
   * Acquires the gateway's lease, a row on the primary that reserves GTID tags for this gateway, in
   * the background. Meanwhile, new sessions get no GTID tag.
   * Making new sessions wait for the lease could deadlock. A dump tool's global read lock blocks
   * writing the row, and the tool might hold that lock until its other sessions have logged in.
   */
  async #acquireLater(pool: TagPool, primary: Primary, first?: Promise<boolean>): Promise<void> {
    await first?.catch(() => false);
    while (pool === this.#pool && !(await this.#lease.acquire(primary).catch(() => false)))
      await sleep(RETRY_MS);
    if (pool === this.#pool) this.#forget();
  }
}
