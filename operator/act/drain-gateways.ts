import { FINISH_MS, releaseMs } from '../../common/mysql/switchover.ts';
import { gatewayLock, MAX_GATEWAYS, SWITCHOVER_LOCK } from '../../common/names.ts';
import { countThreads } from '../mysql/status/process-list.ts';
import { WRITERS_POLL_MS } from '../mysql/status/writers.ts';
import { controlOf, type Context } from './context.ts';

const POLL_MS = 10;

/**
 * Checks whether any gateway is busy. Each gateway holds a named lock on the primary while its
 * clients may be in a transaction.
 */
export const BUSY_GATEWAY_STATEMENT = `SELECT COALESCE(${Array.from(
  { length: MAX_GATEWAYS },
  (_, index) => `IS_USED_LOCK('${gatewayLock(index)}')`,
).join(', ')}) IS NOT NULL AS busy`;

/**
 * Calls `close` once the gateways are queuing new transactions and their open transactions have
 * finished. `gateway/failover/switchover.ts` is the gateway's side of this protocol. Clients that bypass the
 * gateways continue to write until `close`.
 * @param isFutile polled during the wait. It ends the wait by returning true, or cancels the
 * switchover by throwing
 */
export async function afterGateways<T>(
  context: Context,
  name: string,
  close: () => Promise<T>,
  isFutile: () => Promise<boolean> = () => Promise.resolve(false),
): Promise<T> {
  const { clock, journal } = context;
  const control = controlOf(context, name);
  const isAnyBusy = async (): Promise<boolean> =>
    Number((await control.run(BUSY_GATEWAY_STATEMENT))[0]?.['busy']) === 1;
  if (!(await isAnyBusy())) return close();

  const began = clock.now();
  await control.run(`DO GET_LOCK('${SWITCHOVER_LOCK}', 0)`);
  try {
    const endsAt = began + releaseMs(await countThreads(control)) + FINISH_MS;
    let isBusy = true;
    let checkAt = began + WRITERS_POLL_MS;
    while (isBusy && clock.now() < endsAt) {
      await clock.sleep(POLL_MS);
      const isDue = clock.now() >= checkAt;
      if (isDue && (await isFutile())) return await close();
      if (isDue) checkAt = clock.now() + WRITERS_POLL_MS;
      isBusy = await isAnyBusy();
    }
    // A gateway stops reporting itself as busy when its open transactions finish, but also when it
    // times out waiting for them. After FINISH_MS either could have happened, so the log message
    // must not claim that they finished.
    const result =
      clock.now() < began + FINISH_MS
        ? 'open ones have finished'
        : 'open ones have had time to finish';
    journal.note('GATEWAYS_DRAINED', `The gateways hold new transactions, and ${result}`, {
      durationMs: clock.now() - began,
    });
    return await close();
  } finally {
    // Release the lock even if the switchover was canceled. Errors are ignored, because a closed
    // session holds no lock.
    await context.locks
      .of(name)
      .run(`DO RELEASE_LOCK('${SWITCHOVER_LOCK}')`, FINISH_MS)
      .catch(() => undefined);
  }
}
