import { once } from 'node:events';
import { connect } from 'node:net';
import type { SilentMember } from '../ports.ts';

/** How long one runnable thread can keep another from a CPU, also under a CPU limit. */
const TIME_SLICE_MS = 10;
/**
 * The longest that an unresponsive mysqld is assumed to be merely busy. This bounds the delay of a
 * failover if it is actually frozen.
 */
const MAX_SILENCE_MS = 6000;
const CONNECT_MS = 500;

/**
 * Estimates an upper bound on a silent mysqld's runnable threads, because the operator cannot read
 * another pod's `/proc`. While the pod's kernel accepts connections, all sessions are assumed to be
 * runnable, until each could have had a time slice.
 * @param podIP avoids DNS lookups, which would delay those of a failover
 * @throws Error if the node is down or partitioned, or mysqld has exited
 */
export async function estimateRunnableThreads(
  { address, sessions, silentMs }: SilentMember,
  podIP: string | undefined,
): Promise<number> {
  if (podIP === undefined || silentMs > Math.min(sessions * TIME_SLICE_MS, MAX_SILENCE_MS))
    return 0;
  const socket = connect({ host: podIP, port: address.adminPort });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(CONNECT_MS) });
    return sessions;
  } finally {
    socket.destroy();
  }
}
