import type { Connection } from 'mysql2/promise';
import { primaryOf } from '../../harness/cluster.ts';
import { GatewayBed } from '../../harness/gateway.ts';
import type { TestMember } from '../../harness/servers.ts';
import { select } from './databases.ts';

/**
 * Raises MySQL's limits to fit hundreds of sessions and their tables. None of these settings
 * affects query results.
 */
const CAPACITY = `SET GLOBAL max_connections = 2000, GLOBAL table_open_cache = 4000,
  GLOBAL table_definition_cache = 4000, GLOBAL schema_definition_cache = 2000,
  GLOBAL stored_program_definition_cache = 2000, GLOBAL innodb_file_per_table = OFF`;
const ROOT_CONNECTIONS = 8;

/** Starts the members, the operator and two gateways. */
export async function startBed(): Promise<GatewayBed> {
  const bed = await GatewayBed.start();
  await Promise.all([bed.startGateway(0), bed.startGateway(1), settle(bed)]);
  return bed;
}

export async function asRoot<T>(
  member: TestMember,
  use: (root: Connection) => Promise<T>,
): Promise<T> {
  const root = await member.connectAsRoot();
  try {
    await root.query('SET ROLE ALL');
    return await use(root);
  } finally {
    root.destroy();
  }
}

/** Runs `use` as root on the primary, without waiting for other members to recover. */
export async function onPrimary<T>(
  bed: GatewayBed,
  use: (root: Connection) => Promise<T>,
): Promise<T> {
  const name = primaryOf(bed.operator);
  return asRoot(name === undefined ? await bed.primary() : bed.cluster.member(name), use);
}

/** Calls `use` for each item, on a small pool of root connections to the primary. */
export async function mapOnPrimary<T, R>(
  bed: GatewayBed,
  items: readonly T[],
  use: (root: Connection, item: T) => Promise<R>,
): Promise<readonly R[]> {
  const queue = items.entries();
  const results: R[] = [];
  const work = async (root: Connection): Promise<void> => {
    for (const [index, item] of queue) results[index] = await use(root, item);
  };
  await Promise.all(items.slice(0, ROOT_CONNECTIONS).map(() => onPrimary(bed, work)));
  return results;
}

/** Waits until the cluster is healthy and the replicas have applied everything. */
export async function settle(bed: GatewayBed): Promise<void> {
  const [gtids] = await asRoot(await bed.primary(), (root) =>
    select(root, 'SELECT @@gtid_executed'),
  );
  const catchUp = async (root: Connection): Promise<void> => {
    await root.query(CAPACITY);
    const [late] = await select<number[]>(
      root,
      `SELECT WAIT_FOR_EXECUTED_GTID_SET('${gtids?.[0]}', 120)`,
    );
    if (late?.[0] !== 0) throw new Error('A replica has not caught up in two minutes');
  };
  await Promise.all(bed.cluster.members.map((member) => asRoot(member, catchUp)));
}
