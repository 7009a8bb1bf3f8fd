import { backlogOf, isReceiving, SMALL_BACKLOG } from '../decide/backlog.ts';
import type { MemberStatus } from '../decide/observation.ts';
import { counted } from '../diagnose/text.ts';
import { setAcknowledging } from '../mysql/acknowledging.ts';
import { controlOf, type Context } from './context.ts';

const POLL_MS = 20;
/** A replica that receives nothing for this long returns to normal replication, ms. */
const NO_PROGRESS_MS = 3000;

/** A replica whose receiver is started, and its source. */
export interface Transfer {
  readonly member: string;
  readonly primary: string;
  /** Called with a progress message for the cluster status. */
  readonly report?: (text: string) => void;
}

/**
 * Transfers a large backlog at network speed. A replica normally syncs its relay log after every
 * event, which limits it to a few hundred transactions a second. It may skip those syncs only while
 * it acknowledges nothing: see docs/adr/sync-relay-log.md. On return it acknowledges again.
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

/** Reads the source first, so that commits in between do not count as a backlog. */
async function measure(
  context: Context,
  { member, primary }: Transfer,
): Promise<{ readonly backlog: number; readonly status: MemberStatus }> {
  const source = await controlOf(context, primary).status();
  const status = await controlOf(context, member).status();
  return { backlog: backlogOf(status, source), status };
}

/** @returns false when the receiver stopped, or made no progress */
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
