import { setTimeout as sleep } from 'node:timers/promises';
import type { Primary, Topology } from '../../mysql-client/topology.ts';
import { ConnectionLost } from '../errors.ts';
import type { Lease } from '../lease.ts';
import { loginError } from '../primary.ts';
import { TagPool } from './pool.ts';
import { takeSurvey, type Survey } from './survey.ts';

const RETRY_MS = 100;
/**
 * Logins wait at most this long for the gateway's lease row to be written, so that clients can
 * still read from a primary whose commits hang.
 */
const ACQUIRE_MS = 5000;

/** Provides the pool of GTID tags for each epoch. */
export class Tags {
  readonly #topology: Topology;
  readonly #lease: Lease;
  /**
   * The tag pools whose final commit counts have not yet been read on a later primary, with their
   * epochs.
   */
  readonly #open = new Map<TagPool, number>();
  #epoch = 0;
  #opening: Promise<TagPool> | undefined;
  #pool: TagPool | undefined;

  constructor(topology: Topology, lease: Lease) {
    this.#topology = topology;
    this.#lease = lease;
  }

  /** @throws as {@link loginError} */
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

  /** Discards a pool after the primary has refused its lease. */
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
   * Acquires the lease in the background. A dump tool can hold the global read lock until its other
   * sessions are admitted, so those sessions are admitted without a tag.
   */
  async #acquireLater(pool: TagPool, primary: Primary, first?: Promise<boolean>): Promise<void> {
    await first?.catch(() => false);
    while (pool === this.#pool && !(await this.#lease.acquire(primary).catch(() => false)))
      await sleep(RETRY_MS);
    if (pool === this.#pool) this.#forget();
  }
}
