import { contains, EMPTY_GTID_SET, type GtidSet } from '../../../common/gtid/set.ts';
import { everything, type MemberObservation } from '../../decide/observation.ts';
import { isRelayLogIntact } from '../../decide/repair/sync-proxy.ts';
import { controlOf, type Context } from '../context.ts';

/**
 * Polls all members before one of them deletes data. A replica may have received transactions that
 * are not on its disk yet. So a relay log that is needed as a copy is synced, or reported as empty
 * if that fails.
 * @param victim the member that would delete data
 * @param needed the transactions of which a copy must remain
 */
export async function pollDurableCopies(
  context: Context,
  victim: string,
  needed: GtidSet,
): Promise<readonly MemberObservation[]> {
  await context.watch.refresh();
  return Promise.all(
    context.watch.known().map(async (member) => {
      const { name, status, contact } = member;
      if (name === victim || status === undefined || contact.kind !== 'answers') return member;
      const isDecisive = !contains(status.executed, needed) && contains(everything(member), needed);
      if (!isDecisive) return member;
      const received = await syncRelayLog(context, name).catch(() => EMPTY_GTID_SET);
      return { ...member, status: { ...status, received } };
    }),
  );
}

/** @returns the transactions that are now on the member's disk */
async function syncRelayLog(context: Context, member: string): Promise<GtidSet> {
  const control = controlOf(context, member);
  await context.locks.of(member).take();
  const status = await control.status();
  await control.flushRelayLog();
  const proxy = await control.syncProxy?.refresh();
  // Read the receiver again, because a proxy that has just restarted knows of no failure.
  return isRelayLogIntact(await control.status(), proxy) ? everything({ status }) : status.executed;
}
