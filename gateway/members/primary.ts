import type { Results } from '../../common/mysql-client/connections/connections.ts';
import type { Primary, Topology } from '../../common/mysql-client/topology/topology.ts';
import { coalesced } from '../coalesced.ts';
import { ConnectionLost, ServerError } from '../errors.ts';
import { ERRNO } from '../protocol/constants.ts';
import { errorPacket } from '../protocol/packets.ts';

/* Queries on the gateway's own connections, which leave the clients' sessions untouched. */

/**
 * The size of each of the gateway's own connection pools, one for reads and one for writes. Two
 * write connections stay occupied: one for the gateway's heartbeats (lease.ts), and one for
 * draining sessions before a switchover.
 */
export const POOL_SIZE = 4;
const QUERY_MS = 5000;

export const isReplaced = (topology: Topology, epoch: number): boolean =>
  (topology.primary()?.epoch ?? 0) > epoch;

export const errnoOf = (error: unknown): number | undefined =>
  (error as { readonly errno?: number }).errno;

/**
 * Chooses the error for a client's login when one of the gateway's own queries has failed. Returns
 * ServerError if MySQL has reached `max_connections`. Returns ConnectionLost for every other cause,
 * including that the gateway's stored routines are not installed yet.
 */
export const loginError = (cause: unknown): Error =>
  errnoOf(cause) === ERRNO.tooManyConnections
    ? new ServerError(errorPacket(ERRNO.tooManyConnections, '08004', 'Too many connections'))
    : new ConnectionLost('A query of the gateway failed', { cause });

/** Waits until the primary or its replicas change, or the timeout expires. */
export async function untilChange(topology: Topology, timeoutMs: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  using _ = setTimeout(resolve, timeoutMs);
  await promise.finally(topology.onChange(resolve));
}

/**
 * Returns a signal that aborts as soon as there is a newer primary. Callers need the signal because
 * a frozen primary may never respond.
 */
export function whilePrimary(
  topology: Topology,
  { epoch }: Primary,
): Disposable & { readonly signal: AbortSignal; readonly abort: () => void } {
  const controller = new AbortController();
  const abort = (): void => controller.abort(new ConnectionLost());
  const check = (): void => {
    if (isReplaced(topology, epoch)) abort();
  };
  check();
  return { signal: controller.signal, abort, [Symbol.dispose]: topology.onChange(check) };
}

/**
 * Runs SQL on the primary, on one of the gateway's own connections.
 * @throws ConnectionLost as soon as there is a newer primary, or any error of `MemberPool.run`
 */
export async function runOn(
  topology: Topology,
  primary: Primary,
  sql: string,
  deadlineMs = QUERY_MS,
): Promise<Results> {
  using current = whilePrimary(topology, primary);
  return await primary.pool.run(sql, [], { deadlineMs, signal: current.signal });
}

async function readIsClosing(topology: Topology, primary: Primary): Promise<boolean> {
  // Turning on `offline_mode` closes existing connections without a specific error. Only a new
  // login gets the offline mode error. So retry until the pool has used up its closed connections
  // and opens a new one.
  for (let attempt = 0; attempt <= POOL_SIZE; attempt += 1) {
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

/**
 * Whether the primary has begun to close its clients' connections. It closes them one by one, so a
 * waiting statement may then have got a closed session's lock out of turn. Never rejects.
 */
export function isClosing(topology: Topology, primary: Primary): Promise<boolean> {
  const check = closingChecks.getOrInsertComputed(primary, () =>
    coalesced(() => readIsClosing(topology, primary)),
  );
  return check();
}
