import { isSameEndpoint, type Endpoint, type MemberAddress } from '../../common/mysql/members.ts';
import { USERS } from '../../common/names.ts';
import { hasAppliedAll, type MemberStatus } from '../decide/observation.ts';
import { follows } from '../decide/roles.ts';
import { hasFailedSync, wantsProxy } from '../decide/sync-proxy.ts';
import type { MemberControl } from './control.ts';
import { recordGuarantor } from './durability.ts';
import { replicationTls } from './session.ts';

/*
 * Connects a replica to its source, through its sync proxy or directly. The order of the statements
 * follows the rules in docs/internals/group-sync.md.
 */

/** The receiver's reconnect interval and heartbeat period, in seconds. */
const RETRY_S = 1;
const HEARTBEAT_S = 0.5;

/** Safe only once the replication channel points at the member's sync proxy. */
const LEAVE_SYNCS_TO_PROXY = 'SET GLOBAL sync_relay_log = 0';

/**
 * Starts replication from a primary. If the member already has this source and an unapplied relay
 * log, it keeps its route, and only the receiver thread is started.
 */
export async function follow(
  control: MemberControl,
  source: MemberAddress,
  status: MemberStatus,
): Promise<void> {
  const { name } = source;
  if ((status.guarantor ?? name) !== name) await recordGuarantor(control, name);
  if (!status.acknowledges) await resumeAcknowledging(control, status);
  const { autoPosition, isProxied } = status.receiver;
  const isSame = follows(status, source);
  if (!isSame || !autoPosition || hasAppliedAll(status))
    return changeSource(control, source, status);
  if (!status.skipsSyncs)
    await (isProxied ? control.run(LEAVE_SYNCS_TO_PROXY) : syncEachEvent(control, status));
  await control.startReceiver();
}

/** The port of the member's sync proxy that leads to `source`, if the member should use it now. */
function proxyTo(
  { syncProxy }: MemberControl,
  source: Endpoint,
  status: MemberStatus,
): Endpoint | undefined {
  if (!wantsProxy(status, syncProxy?.state)) return undefined;
  return syncProxy?.routes.find((route) => isSameEndpoint(route.source, source))?.proxy;
}

/**
 * Makes the relay log durable without the proxy.
 * @throws Error if a failed sync has left a gap in it. A power loss would truncate the log there
 */
async function prepareDirect(control: MemberControl, status: MemberStatus): Promise<void> {
  if (status.skipsSyncs) return;
  await syncEachEvent(control, status);
  if (!hasAppliedAll(status) && hasFailedSync(await control.syncProxy?.refresh()))
    throw new Error('a sync of its relay log has failed, so it must apply that log first');
}

/**
 * Connects the member to a source, through its sync proxy if that works. MySQL deletes the relay
 * log unless the applier is running. If GTID auto-positioning is still off, both replication
 * threads are stopped first, because MySQL cannot enable it while they run.
 */
export async function changeSource(
  control: MemberControl,
  source: MemberAddress,
  status: MemberStatus,
): Promise<void> {
  const { receiver, applier, wroteSinceStart } = status;
  const { autoPosition } = receiver;
  const proxy = proxyTo(control, source, status);
  const { host, port } = proxy ?? source;
  if (!autoPosition) await control.stopReplica();
  else if (receiver.state !== 'off') await control.stopReceiver();
  if (proxy === undefined) await prepareDirect(control, status);
  const login = [USERS.replication, control.replicationPassword];
  await control.replicate(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?,
    SOURCE_USER = ?, SOURCE_PASSWORD = ?, GET_SOURCE_PUBLIC_KEY = 1,
    ${replicationTls(control.address, source)},
    ${autoPosition ? '' : 'SOURCE_AUTO_POSITION = 1,'} SOURCE_CONNECT_RETRY = ${RETRY_S},
    SOURCE_RETRY_COUNT = 4294967295, SOURCE_HEARTBEAT_PERIOD = ${HEARTBEAT_S}`,
    '',
    [host, port, ...login],
  );
  if (proxy !== undefined) await control.run(LEAVE_SYNCS_TO_PROXY);
  if (!wroteSinceStart) await control.recordWrites();
  await control.replicate(
    autoPosition && applier.running ? 'START REPLICA IO_THREAD' : 'START REPLICA',
  );
}

/**
 * Makes mysqld sync each event of the relay log, and syncs what it already has. A new connection
 * needs both, because its request acknowledges all transactions that the replica has received.
 */
async function syncEachEvent(control: MemberControl, status: MemberStatus): Promise<void> {
  await control.run('SET GLOBAL sync_relay_log = 1');
  if (status.receiver.state !== 'off' || !hasAppliedAll(status)) await control.flushRelayLog();
}

/** Turns acknowledgments on. A running receiver reconnects, because only that applies them. */
export async function resumeAcknowledging(
  control: MemberControl,
  status: MemberStatus,
): Promise<void> {
  const isRunning = status.receiver.state !== 'off';
  if (isRunning) await control.stopReceiver();
  await syncEachEvent(control, status);
  await control.run('SET GLOBAL rpl_semi_sync_replica_enabled = ON');
  if (isRunning) await control.startReceiver();
}
