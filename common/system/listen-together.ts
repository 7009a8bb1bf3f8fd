import { once } from 'node:events';
import type { Server } from 'node:net';
import type { Endpoint } from '../mysql/members.ts';

const RETRY_MS = 100;
/**
 * The listen backlog, sized for many clients that connect at once. The kernel may apply a lower
 * limit.
 */
const BACKLOG = 10_000;

/**
 * Listens on a port that several processes on this machine share, until `signal` is aborted.
 * @param canShare whether the operating system balances a port's connections among processes. If
 * false, one process listens, and the others wait until the port is free.
 */
export async function listenTogether(
  server: Server,
  { host, port }: Endpoint,
  signal: AbortSignal,
  canShare: boolean = process.platform === 'linux',
): Promise<void> {
  if (signal.aborted) return;
  try {
    await once(server.listen({ host, port, backlog: BACKLOG, reusePort: canShare }), 'listening');
    if (signal.aborted) server.close();
    else signal.addEventListener('abort', () => server.close());
  } catch (error) {
    if (canShare || (error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
    setTimeout(() => void listenTogether(server, { host, port }, signal, false), RETRY_MS);
  }
}
