import { EPOCH_TABLE } from '../../names.ts';
import { Pool, type Results, type Target } from '../connections/connections.ts';
import { type Confirmation, EpochLease, type EpochLeaseOptions } from './epoch-lease.ts';
import type { Primary, Topology } from './topology.ts';

/** It is long, because a late confirmation is still useful, and a timeout costs a new login. */
const LIMITS = { deadlineMs: 5000 };

const CLOCK: EpochLeaseOptions['clock'] = {
  now: () => performance.now(),
  after: (ms, call) => {
    const timer = setTimeout(call, ms);
    return () => clearTimeout(timer);
  },
};

/**
 * Reads the latest epoch that a member has applied or promised. The operator stores a promise as
 * the host of the channel `epoch`, such as `epoch-7.invalid`. A member that has lost its promise
 * together with its data is in `offline_mode`.
 */
const LATEST_EPOCH = `
SELECT @@server_uuid AS serverUuid, epoch, (
  SELECT HOST FROM performance_schema.replication_connection_configuration
  WHERE CHANNEL_NAME = 'epoch') AS promise
FROM ${EPOCH_TABLE} WHERE id = 1 AND NOT @@global.offline_mode`;

const promisedIn = (host: unknown): number =>
  typeof host === 'string' && host !== '' ? Number(/^epoch-(\d+)/.exec(host)?.[1]) : 0;

function queryOn(pool: Pool, { epoch, serverUuid }: Primary): Confirmation {
  return async () => {
    const row = await pool.lend(LIMITS, (session) => session.ask(LATEST_EPOCH));
    // A stale DNS record can lead to the primary, which cannot confirm itself.
    if (row === undefined || row['serverUuid'] === serverUuid) return false;
    return Math.max(Number(row['epoch']), promisedIn(row['promise'])) <= epoch;
  };
}

const isCommitOf = ({ epoch, serverUuid }: Primary, { gtid, sets }: Results): boolean =>
  gtid?.startsWith(serverUuid) === true && Number(sets.at(-1)?.[0]?.['epoch']) === epoch;

/** Provides the {@link EpochLease} of each primary of a cluster, and the connections that renew it. */
export class EpochLeases {
  /**
   * For each site, one connection to each member, so that no busy pool delays a renewal. It opens on
   * first use.
   */
  readonly #sites = new Set<readonly Pool[]>();
  readonly #commit: string;
  readonly #ended = new EpochLease({ clock: CLOCK, replicas: [], commit: async () => false });
  #epoch = 0;
  #lease = this.#ended;

  /**
   * @param commit SQL that commits a write on the primary, and returns the primary's `epoch` in its
   * last result. A statement must follow the commit, because a member that is shutting down reports
   * an unacknowledged commit as successful.
   */
  constructor(topology: Topology, targets: readonly Target[], commit: string) {
    this.#commit = commit;
    this.#ended.end();
    this.addSite(topology, targets);
  }

  /**
   * Adds the members of a site that shares this cluster's epochs.
   * @returns a function that removes them
   */
  addSite(topology: Topology, targets: readonly Target[]): () => void {
    const pools = targets.map((target) => new Pool(target, { size: 1 }));
    this.#sites.add(pools);
    const stop = topology.onChange(() => {
      const primary = topology.primary();
      if (primary !== undefined) this.of(primary);
    });
    return () => {
      stop();
      this.#sites.delete(pools);
      for (const pool of pools) pool.close();
    };
  }

  /** Returns the lease of a primary's epoch, and ends those of earlier epochs. */
  of(primary: Primary): EpochLease {
    if (primary.epoch > this.#epoch) {
      this.#lease.end();
      this.#epoch = primary.epoch;
      this.#lease = this.#create(primary);
    }
    return primary.epoch === this.#epoch ? this.#lease : this.#ended;
  }

  /** Sets the password for new connections. */
  setPassword(password: string): void {
    for (const pool of [...this.#sites].flat()) pool.setPassword(password);
  }

  close(): void {
    this.#lease.end();
    this.#epoch = Infinity;
    for (const pool of [...this.#sites].flat()) pool.close();
  }

  #create(primary: Primary): EpochLease {
    const isOwn = ({ member }: Pool): boolean => member.name === primary.pool.member.name;
    const pools = this.#sites.values().find((site) => site.some(isOwn)) ?? [];
    const own = pools.find(isOwn);
    const others = pools.filter((pool) => pool !== own);
    const commit: Confirmation = async () =>
      own !== undefined && isCommitOf(primary, await own.run(this.#commit, [], LIMITS));
    // The cluster may have members that this client was not told about.
    const replicas = others.length === 0 ? [commit] : others.map((pool) => queryOn(pool, primary));
    return new EpochLease({ clock: CLOCK, replicas, commit });
  }
}
