import { isSameEndpoint, type Endpoint, type MemberAddress } from '../../common/mysql/members.ts';
import { USERS } from '../../common/names.ts';
import { hasAppliedAll, type MemberStatus } from '../decide/observation.ts';
import { mayHaveGap, wantsProxy } from '../decide/repair/sync-proxy.ts';
import { follows } from '../decide/roles.ts';
import type { MemberControl } from './control.ts';
import { recordGuarantor } from './durability.ts';
import { replicationTls } from './session.ts';

/*
 * Connects a replica to its source, through its sync proxy or directly. The order of the statements
 * follows the rules in docs/internals/durability.md.
 */

/** The receiver's reconnect interval and heartbeat period, in seconds. */
const RETRY_S = 1;
const HEARTBEAT_S = 0.5;

/** How many times a replica is polled until it has applied its relay log. */
const APPLIED_POLLS = 100;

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

/** The port of the member's sync proxy that leads to `source`. */
const proxyTo = ({ syncProxy }: MemberControl, source: Endpoint): Endpoint | undefined =>
  syncProxy?.routes.find((route) => isSameEndpoint(route.source, source))?.proxy;

/**
 * Makes the relay log durable without the proxy. The receiver must be stopped.
 * @returns false if the log may have a gap before unapplied transactions. A power loss would
 * truncate it there, so the member must not connect directly yet
 * @throws Error if the applier stops meanwhile, since a change of source would delete the log
 */
async function prepareDirect(control: MemberControl, status: MemberStatus): Promise<boolean> {
  if (status.skipsSyncs) return true;
  await syncEachEvent(control, status);
  if (!status.receiver.autoPosition || !mayHaveGap(status, control.syncProxy?.state)) return true;
  for (let polls = 0; polls < APPLIED_POLLS; polls += 1) {
    const now = await control.status();
    if (hasAppliedAll(now)) return true;
    if (now.applier.running) continue;
    if (status.applier.running) throw new Error('its replication applier thread has stopped');
    // The caller has accepted that the log is deleted.
    return true;
  }
  return false;
}

/**
 * Connects the member to a source, through its sync proxy if that works, or if a direct connection
 * is not safe yet. MySQL deletes the relay log unless the applier is running.
 * If GTID auto-positioning is still off, both replication
 * threads are stopped first, because MySQL cannot enable it while they run.
 * @throws Error if a direct connection is not safe yet, and the proxy's address is unknown
 */
export async function changeSource(
  control: MemberControl,
  source: MemberAddress,
  status: MemberStatus,
): Promise<void> {
  const { receiver, applier, wroteSinceStart } = status;
  const { autoPosition } = receiver;
  const route = proxyTo(control, source);
  const proxy = wantsProxy(status, control.syncProxy?.state) ? route : undefined;
  const isApplying = applier.running && !hasAppliedAll(status);
  if (route === undefined && isApplying && !status.skipsSyncs && mayHaveGap(status, undefined))
    throw new Error('it must apply its relay log before it connects without a sync proxy');
  if (!autoPosition) await control.stopReplica();
  else if (receiver.state !== 'off') await control.stopReceiver();
  const isDirect = proxy === undefined && (await prepareDirect(control, status));
  const { host, port } = isDirect ? source : (route ?? source);
  const login = [USERS.replication, control.replicationPassword];
  await control.replicate(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?,
    SOURCE_USER = ?, SOURCE_PASSWORD = ?, GET_SOURCE_PUBLIC_KEY = 1,
    ${replicationTls(control.address)},
    ${autoPosition ? '' : 'SOURCE_AUTO_POSITION = 1,'} SOURCE_CONNECT_RETRY = ${RETRY_S},
    SOURCE_RETRY_COUNT = 4294967295, SOURCE_HEARTBEAT_PERIOD = ${HEARTBEAT_S}`,
    '',
    [host, port, ...login],
  );
  if (proxy !== undefined) await control.run(LEAVE_SYNCS_TO_PROXY);
  if (applier.isCrashing) return control.startReceiver();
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
