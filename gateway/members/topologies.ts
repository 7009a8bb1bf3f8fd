import type { Logger } from 'pino';
import type { ShardAccess } from '../../common/config/shard-access.ts';
import type { Member, Target } from '../../common/mysql-client/connections/connections.ts';
import { encryptionBy } from '../../common/mysql-client/connections/encryption.ts';
import { EpochLeases } from '../../common/mysql-client/topology/epoch-leases.ts';
import { WatchedTopology } from '../../common/mysql-client/topology/topology.ts';
import { CONFIRMING_COMMIT } from '../procedures/confirmation.ts';

interface WatchedShard {
  readonly ca: string;
  readonly log: Logger;
  readonly topology: WatchedTopology;
  readonly epochLeases: EpochLeases;
  readonly members: readonly Member[];
  readonly password: () => string;
  readonly targetOf: (member: Member) => Target;
}

/** Watches the members of each shard. */
export class Topologies {
  readonly #shards: WatchedShard[] = [];
  #access: readonly ShardAccess[] = [];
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
    this.#access = all;
    for (const [shard, access] of all.entries()) {
      const { topology, epochLeases, log } = (this.#shards[shard] ??= this.#watch(access, shard));
      topology.setPassword(access.password);
      epochLeases.setPassword(access.password);
      log.level = this.#log.level;
      if (all.length > 1 && !('shard' in log.bindings())) log.setBindings({ shard });
    }
    return this.#shards.slice(known);
  }

  #watch({ members, user, password: first, ca }: ShardAccess, shard: number): WatchedShard {
    const log = this.#log.child({});
    const encryption = encryptionBy(ca);
    const password = (): string => this.#access[shard]?.password ?? first;
    const targetOf = (member: Member): Target => ({
      member,
      user,
      password: password(),
      encryption,
    });
    const targets = members.map(targetOf);
    const topology = new WatchedTopology({ targets, poolSize: this.#poolSize, log });
    const epochLeases = new EpochLeases(topology, targets, CONFIRMING_COMMIT);
    return { ca, log, topology, epochLeases, members, password, targetOf };
  }
}
