import { contains } from '../../../common/gtid/set.ts';
import { everything, hasAppliedAll, type MemberStatus } from '../../decide/observation.ts';
import { hasFailedSync, whyImproveRoute, whyLeaveProxy } from '../../decide/repair/sync-proxy.ts';
import { follows } from '../../decide/roles.ts';
import { changeSource } from '../../mysql/source.ts';
import { controlOf, type Context, type Rejoining } from '../context.ts';

/** How long the proxy gets to report that a relay log is purged, ms. */
const PURGE_MS = 600;

/**
 * Moves a replica of the primary to its sync proxy, or to a direct connection, whichever it should
 * use now.
 * @throws Error if the replica's applier has stopped. A rejoin then repairs the replica
 * @throws Error if the replica lags too much to leave its proxy, so that the next attempt is delayed
 */
export async function reroute(
  context: Context,
  { member, primary }: Rejoining,
  reason: string,
): Promise<void> {
  const { journal } = context;
  const control = controlOf(context, member);
  const { address } = controlOf(context, primary);
  await context.followings.get(member);
  await context.locks.of(member).take();
  const before = await control.status();
  if (before.receiver.state === 'off' || !follows(before, address)) return;
  await control.stopReceiver();
  const stopped = await control.status();
  // Changing the source deletes the relay log unless the applier runs.
  if (!hasAppliedAll(stopped) && !(await control.keepsApplying(stopped)))
    throw new Error('its replication applier thread has stopped');
  await changeSource(control, address, await control.status());
  const status = await control.status();
  if (!contains(everything({ status }), stopped.received)) await control.giveUp();
  if (status.receiver.isProxied && status.syncPeriod !== 0)
    throw new Error('it must apply its relay log before it leaves its sync proxy');
  if (status.receiver.isProxied)
    journal.note('SYNC_PROXY_CONNECTED', `${member} replicates through its sync proxy`);
  else if (!status.skipsSyncs)
    journal.warn('SYNC_PROXY_BYPASSED', `${member} replicates directly: ${reason}`);
}

/** Corrects the route of a replica that is catching up, since no other repair can run meanwhile. */
export async function rerouteIfNeeded(
  context: Context,
  task: Rejoining,
  status: MemberStatus,
): Promise<void> {
  const known = context.watch.known();
  const observed = known.find(({ name }) => name === task.member);
  const primary = known.find(({ name }) => name === task.primary);
  if (observed === undefined || primary === undefined || !status.applier.running) return;
  const member = { ...observed, status };
  const reason = whyLeaveProxy(member, primary) ?? whyImproveRoute(member, known);
  if (reason !== undefined) await reroute(context, task, reason);
}

/**
 * Makes mysqld purge a relay log whose sync has failed. The proxy forwards nothing while the file
 * exists, and mysqld purges applied files only at a rotation.
 * @throws Error if the file still exists, so that the next attempt is delayed
 */
export async function purgeRelayLog(
  context: Context,
  { member, signal }: Rejoining,
): Promise<void> {
  await context.locks.of(member).take();
  await controlOf(context, member).flushRelayLog();
  await context.clock.sleep(PURGE_MS, signal);
  if (hasFailedSync(context.watch.syncProxy(member)))
    throw new Error('a relay log whose sync failed is not purged yet');
}
