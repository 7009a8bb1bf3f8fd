import { IS_STANDBY } from '../../common/mysql-client/topology/status.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { NO_WRITES } from './outage-reads.ts';

export const isStandby = (topology: Topology): boolean => topology.standbys().length > 0;

/** What serves the other site and binary log streams: the primary, or else the best standby member. */
export function sourceOf(topology: Topology): Primary | undefined {
  const [standby] = topology.standbys('awaited');
  return topology.primary() ?? (standby && { ...standby, writes: NO_WRITES });
}

/** Whether a source from {@link sourceOf} is a standby member, and no other has a higher epoch. */
export function isBestStandby(topology: Topology, { pool, writes }: Primary): boolean {
  const standbys = topology.standbys();
  const own = standbys.find((one) => one.pool === pool);
  return writes === NO_WRITES && own !== undefined && own.epoch === standbys[0]?.epoch;
}

/** Queries the member itself, because a client's account may not read its channel. Never rejects. */
export async function isStillStandby({ pool }: Primary): Promise<boolean> {
  const sql = `SELECT ${IS_STANDBY} AS yes`;
  const result = await pool.run(sql, [], { deadlineMs: 1500 }).catch(() => undefined);
  return Number(result?.sets[0]?.[0]?.['yes']) === 1;
}
