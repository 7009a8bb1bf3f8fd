import type { Results } from '../mysql-client/connections.ts';
import type { Primary, Topology } from '../mysql-client/topology.ts';
import { coalesced } from './coalesced.ts';
import { ERRNO } from './protocol/constants.ts';

/* Queries on the gateway's own connections, which leave the clients' sessions untouched. */

const QUERY_MS = 5000;

export const isReplaced = (topology: Topology, epoch: number): boolean =>
  (topology.primary()?.epoch ?? 0) > epoch;

export const errnoOf = (error: unknown): number | undefined =>
  (error as { readonly errno?: number }).errno;

/** @throws as `MemberPool.run`; also as soon as there is a newer primary, since this one may be frozen */
export async function runOn(
  topology: Topology,
  { pool, epoch }: Primary,
  sql: string,
  deadlineMs = QUERY_MS,
): Promise<Results> {
  const replaced = new AbortController();
  const check = (): void => {
    if (isReplaced(topology, epoch)) replaced.abort();
  };
  const stopWatching = topology.onChange(check);
  check();
  try {
    return await pool.run(sql, [], { deadlineMs, signal: replaced.signal });
  } finally {
    stopWatching();
  }
}

async function readIsClosing(topology: Topology, primary: Primary): Promise<boolean> {
  // `offline_mode` also closes the two pooled connections, and then refuses a new one.
  for (let attempt = 0; attempt < 3; attempt += 1) {
    try {
      const { sets } = await runOn(topology, primary, 'SELECT @@offline_mode AS yes');
      return Number(sets[0]?.[0]?.['yes']) === 1;
    } catch (error) {
      if (errnoOf(error) === ERRNO.offlineMode) return true;
    }
  }
  return isReplaced(topology, primary.epoch);
}

const closingChecks = new WeakMap<Primary, () => Promise<boolean>>();

/** Whether the primary has begun to close its clients' connections. Never rejects. */
export function isClosing(topology: Topology, primary: Primary): Promise<boolean> {
  const check = closingChecks.get(primary) ?? coalesced(() => readIsClosing(topology, primary));
  closingChecks.set(primary, check);
  return check();
}
