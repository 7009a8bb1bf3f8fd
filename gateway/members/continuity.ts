import { setTimeout as sleep } from 'node:timers/promises';
import { parseGtidSet, parseUnion } from '../../common/gtid/set.ts';
import type { Member, MemberPool } from '../../common/mysql-client/connections/connections.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import {
  continuesHistory,
  type PrimaryHistory,
  type ReplicaHistory,
} from '../decide/failover/replica.ts';
import { isReplaced } from './primary.ts';

/** How long a replica has to pass the check. Its sessions get no result meanwhile. */
const PROOF_MS = 3000;
const RETRY_MS = 50;
const QUERY = { deadlineMs: 1000 };

const READ_PRIMARY = 'SELECT @@server_uuid AS serverUuid, @@global.gtid_executed AS executed';
const READ_REPLICA = `${READ_PRIMARY}, RECEIVED_TRANSACTION_SET AS received,
  IF(SERVICE_STATE = 'ON', SOURCE_UUID, NULL) AS sourceUuid
FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''`;

/**
 * Finds the replicas whose sessions may stay after a change of the primary. All sessions of a
 * replica share one check. See docs/internals/consistency.md.
 */
export class Continuity {
  readonly #topology: Topology;
  readonly #checks = new WeakMap<Primary, Map<string, Promise<string | undefined>>>();

  constructor(topology: Topology) {
    this.#topology = topology;
  }

  /**
   * Whether the replica is proven to continue the history of `primary`. Never rejects.
   * @param serverUuid that of the server to which the session is connected
   */
  async isProven({ name }: Member, serverUuid: string, primary: Primary): Promise<boolean> {
    const checks = this.#checks.getOrInsertComputed(primary, () => new Map());
    const proven = await checks.getOrInsertComputed(name, () => this.#check(name, primary));
    return proven === serverUuid;
  }

  /** @returns the replica's server UUID if it passes */
  async #check(name: string, primary: Primary): Promise<string | undefined> {
    const pool = this.#topology.poolOf(name);
    if (pool === undefined) return undefined;
    const endsAt = performance.now() + PROOF_MS;
    let replica: Awaited<ReturnType<typeof readReplica>>;
    while (performance.now() < endsAt && !isReplaced(this.#topology, primary.epoch)) {
      // Keep the first useful reading. Under load, a new one always has unacknowledged commits.
      if (replica?.sourceUuid !== primary.serverUuid)
        replica = await readReplica(pool).catch(() => undefined);
      const source = await readPrimary(primary.pool).catch(() => undefined);
      if (replica && source && continuesHistory(replica, source)) return replica.serverUuid;
      await sleep(RETRY_MS);
    }
    return undefined;
  }
}

async function readReplica(
  pool: MemberPool,
): Promise<(ReplicaHistory & { readonly serverUuid: string }) | undefined> {
  const row = (await pool.run(READ_REPLICA, [], QUERY)).sets[0]?.[0];
  if (row === undefined) return undefined;
  const { serverUuid, sourceUuid, executed, received } = row;
  return {
    serverUuid: String(serverUuid),
    sourceUuid: typeof sourceUuid === 'string' ? sourceUuid : undefined,
    transactions: parseUnion([String(executed), String(received)]),
  };
}

async function readPrimary(pool: MemberPool): Promise<PrimaryHistory> {
  const { serverUuid, executed } = (await pool.run(READ_PRIMARY, [], QUERY)).sets[0]?.[0] ?? {};
  return { serverUuid: String(serverUuid), executed: parseGtidSet(String(executed)) };
}
