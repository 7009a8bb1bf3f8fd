import { once } from 'node:events';
import { connect } from 'node:net';
import type { SilentMember } from '../ports.ts';

/**
 * How long one runnable thread can make another thread wait for a CPU, with or without a container
 * CPU limit.
 */
const TIME_SLICE_MS = 10;
/**
 * The longest time for which an unresponsive mysqld is assumed to be merely busy. If mysqld is
 * actually frozen, this assumption delays the failover by at most this long.
 */
const MAX_SILENCE_MS = 6000;
const CONNECT_MS = 500;

/**
 * Estimates an upper bound on the runnable threads of an unresponsive mysqld, to tell an overloaded
 * server from a frozen one. The real count is in another pod's `/proc`, which the operator cannot
 * read.
 * If mysqld still accepts TCP connections, every session counts as one runnable thread. The
 * estimate drops to 0 once mysqld has been unresponsive long enough for each session to get a CPU
 * time slice.
 * @param podIP used instead of the host name, to avoid a DNS lookup that could delay a failover's
 * own lookups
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
