import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import { EVICTED_LOCK } from '../../common/names.ts';
import type { Backend } from './backend.ts';

const QUERY = { deadlineMs: 5000 };

/**
 * Whether the operator has killed a connection because it blocked the member's applier. Any account
 * could take the lock that shows this, but would only turn a KILL into a rollback. Never rejects.
 */
export async function wasEvicted(topology: Topology, backend: Backend): Promise<boolean> {
  const result = await topology
    .poolOf(backend.member.name)
    ?.run('SELECT IS_FREE_LOCK(?) AS isFree', [EVICTED_LOCK + backend.connectionId], QUERY)
    .catch(() => undefined);
  return result?.sets[0]?.[0]?.['isFree'] === 0;
}
