import type { Logger } from 'pino';
import type { ShardAccess } from '../../common/config/shard-access.ts';
import { encryptionBy } from '../../common/mysql-client/connections/encryption.ts';
import { EpochLeases } from '../../common/mysql-client/topology/epoch-leases.ts';
import { WatchedTopology } from '../../common/mysql-client/topology/topology.ts';
import { CONFIRMING_COMMIT } from '../procedures/confirmation.ts';

interface WatchedShard {
  readonly ca: string;
  readonly log: Logger;
  readonly topology: WatchedTopology;
  readonly epochLeases: EpochLeases;
}

/** Watches the members of each shard. */
export class Topologies {
  readonly #shards: WatchedShard[] = [];
  readonly #poolSize: number;
  readonly #log: Logger;

  constructor(poolSize: number, log: Logger) {
    this.#poolSize = poolSize;
    this.#log = log;
  }

  /**
   * Updates the password and log level of known shards, and starts watching new shards. Changes to
   * a known shard's members or CA are ignored, so that an open session can never move to a
   * different cluster.
   * @returns the new shards
   */
  update(all: readonly ShardAccess[]): readonly WatchedShard[] {
    const known = this.#shards.length;
    for (const [shard, access] of all.entries()) {
      const { topology, epochLeases, log } = (this.#shards[shard] ??= this.#watch(access));
      topology.setPassword(access.password);
      epochLeases.setPassword(access.password);
      log.level = this.#log.level;
      if (all.length > 1 && !('shard' in log.bindings())) log.setBindings({ shard });
    }
    return this.#shards.slice(known);
  }

  #watch({ members, user, password, ca }: ShardAccess): WatchedShard {
    const log = this.#log.child({});
    const login = { user, password, encryption: encryptionBy(ca) };
    const targets = members.map((member) => ({ member, ...login }));
    const topology = new WatchedTopology({ targets, poolSize: this.#poolSize, log });
    const epochLeases = new EpochLeases(topology, targets, CONFIRMING_COMMIT);
    return { ca, log, topology, epochLeases };
  }
}
