import type { MemberPool } from '../../common/mysql-client/connections/connections.ts';
import { MAX_LAG_MS } from '../members/replicas.ts';

/**
 * A replica is busy with more running statements than this. They are those of the read port, of
 * direct clients and of the other gateways' warming, so this also bounds the warming of all gateways.
 */
const MAX_RUNNING = 4;
/** `Threads_running` is 2 for a query on an idle replica. It does not count the applier's workers. */
const ALWAYS_RUNNING = 2;

const status = (name: string): string =>
  `(SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = '${name}')`;

const READ_LOAD = `SELECT ${status('Innodb_buffer_pool_reads')} AS diskReads,
  ${status('Threads_running')} - ${ALWAYS_RUNNING} AS running,
  TIMESTAMPDIFF(MICROSECOND, MIN(IF(APPLYING_TRANSACTION = '', NULL, APPLYING_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP)),
    (SELECT LAST_QUEUED_TRANSACTION_IMMEDIATE_COMMIT_TIMESTAMP
      FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = '')) / 1000 AS lagMs
FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = ''`;

export interface ReplicaLoad {
  /** Whether replication or other readers need the replica's CPU and disk. */
  readonly isBusy: boolean;
  /** A count of the pages that statements have had to read from disk. */
  readonly diskReads: number;
}

/** @throws the driver's error */
export async function readLoad(pool: MemberPool): Promise<ReplicaLoad> {
  const { sets } = await pool.run(READ_LOAD, [], { deadlineMs: 1000 });
  const { diskReads, running, lagMs } = sets[0]?.[0] ?? {};
  return {
    isBusy: Number(running) > MAX_RUNNING || Number(lagMs) > MAX_LAG_MS / 8,
    diskReads: Number(diskReads),
  };
}
