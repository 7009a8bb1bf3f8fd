import { setTimeout as sleep } from 'node:timers/promises';
import { ConnectionLost } from '../../errors.ts';
import type { Backend } from '../../members/backend.ts';
import { ERRNO } from '../../protocol/constants.ts';
import type { Response } from '../../protocol/response.ts';

/**
 * How long to wait for a failover after a statement fails with a disk-full error. The operator
 * replaces the primary only once binary log writes also run out of space, and takes about 3 s from
 * then.
 */
const FAILOVER_MS = 8000;
const POLL_MS = 50;

const FULL = new Set<number | undefined>([ERRNO.diskFull, ERRNO.tableFull]);

export const reportsFullDisk = ({ error }: Response): boolean => FULL.has(error?.errno);

/**
 * Waits for a possible failover before a disk-full error is sent to the client.
 * @throws ConnectionLost if the connection to the primary closes during the wait. The gateway then
 * discards the disk-full error, and runs the statement again on the new primary.
 */
export async function awaitFailover(backend: Backend): Promise<void> {
  for (const endsAt = performance.now() + FAILOVER_MS; performance.now() < endsAt;) {
    await sleep(POLL_MS);
    if (backend.isClosed) throw new ConnectionLost();
  }
}
