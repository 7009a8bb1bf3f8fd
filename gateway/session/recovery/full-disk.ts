import { setTimeout as sleep } from 'node:timers/promises';
import type { Backend } from '../../backend.ts';
import { ConnectionLost } from '../../errors.ts';
import { ERRNO } from '../../protocol/constants.ts';
import type { Response } from '../../protocol/response.ts';

/**
 * How long to wait for a failover. The operator replaces a primary about 3 s after its binary log
 * has also run out of space.
 */
const FAILOVER_MS = 8000;
const POLL_MS = 50;

const FULL = new Set<number | undefined>([ERRNO.diskFull, ERRNO.tableFull]);

export const reportsFullDisk = ({ error }: Response): boolean => FULL.has(error?.errno);

/**
 * Withholds a disk-full error while a failover may follow. If the primary fails over, the response
 * counts as lost, and the usual recovery runs the statement on the new primary.
 * @throws ConnectionLost
 */
export async function awaitFailover(backend: Backend): Promise<void> {
  for (const endsAt = performance.now() + FAILOVER_MS; performance.now() < endsAt;) {
    await sleep(POLL_MS);
    if (backend.isClosed) throw new ConnectionLost();
  }
}
