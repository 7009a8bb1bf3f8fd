import { backlogOf, isReceiving, SMALL_BACKLOG } from '../decide/backlog.ts';
import type { MemberStatus } from '../decide/observation.ts';
import { counted } from '../diagnose/text.ts';
import { setAcknowledging } from '../mysql/acknowledging.ts';
import { controlOf, type Context } from './context.ts';

const POLL_MS = 20;
/**
 * If the replica receives nothing for this many milliseconds, the fast backlog transfer ends and
 * normal replication resumes.
 */
const NO_PROGRESS_MS = 3000;

/**
 * Names the replica that fetches a backlog of transactions, and the primary that sends the backlog.
 * The replica's receiver thread must already be running.
 */
export interface Transfer {
  readonly member: string;
  readonly primary: string;
  /** Called with a progress message for the cluster status. */
  readonly report?: (text: string) => void;
}

/**
 * Lets a replica fetch a large backlog of transactions at network speed. A replica normally syncs
 * its relay log after every binlog event, and so receives only a few hundred transactions a second.
 * This function turns those syncs off. It also turns off the replica's acknowledgments, so that no
 * unsynced write is acknowledged (docs/adr/sync-relay-log.md). Acknowledgments are on again when
 * the function returns.
 */
export async function receiveBacklog(context: Context, transfer: Transfer): Promise<void> {
  const { member, primary } = transfer;
  const control = controlOf(context, member);
  const { backlog, status } = await measure(context, transfer);
  if (backlog <= SMALL_BACKLOG || status.skipsSyncs) {
    if (!status.acknowledges) await setAcknowledging(control, true, status);
    return;
  }
  const began = context.clock.now();
  await setAcknowledging(control, false, status);
  try {
    if (!(await untilClose(context, transfer))) return;
  } finally {
    await setAcknowledging(control, true, await control.status());
  }
  context.journal.note(
    'BACKLOG_RECEIVED',
    `${member} received a backlog of ${backlog} transactions from ${primary} in ` +
      `${Math.round(context.clock.now() - began)} ms`,
  );
}

/**
 * Counts the transactions that the replica has yet to receive. The primary's status is read before
 * the replica's, so that commits between the two reads do not inflate the count.
 */
async function measure(
  context: Context,
  { member, primary }: Transfer,
): Promise<{ readonly backlog: number; readonly status: MemberStatus }> {
  const source = await controlOf(context, primary).status();
  const status = await controlOf(context, member).status();
  return { backlog: backlogOf(status, source), status };
}

/**
 * Waits until the replica's backlog is at most SMALL_BACKLOG transactions.
 * @returns false if the replica's receiver thread stopped, or made no progress
 */
async function untilClose(context: Context, transfer: Transfer): Promise<boolean> {
  const { clock } = context;
  let least = Infinity;
  let progressAt = clock.now();
  while (clock.now() - progressAt < NO_PROGRESS_MS) {
    await clock.sleep(POLL_MS);
    const { backlog, status } = await measure(context, transfer);
    if (backlog <= SMALL_BACKLOG) return true;
    if (status.receiver.state === 'off') return false;
    transfer.report?.(`receiving its replication backlog: ${counted(backlog, 'transaction')} left`);
    if (backlog < least || isReceiving(status)) progressAt = clock.now();
    least = Math.min(least, backlog);
  }
  return false;
}
