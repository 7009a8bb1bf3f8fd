import { FENCED_HOST } from '../../../common/names.ts';
import {
  responding,
  hasAppliedAll,
  type MemberObservation,
  type MemberStatus,
  type ReachableMember,
  type SyncProxy,
} from '../observation.ts';
import { hears } from '../roles.ts';

/* Chooses between a replica's sync proxy and a direct connection: docs/internals/durability.md. */

/** If commits hang for this long, a proxy that does not respond is assumed to be the cause, ms. */
const BLAME_MS = 300;

/** Whether a new replication connection should go through the proxy. */
export const wantsProxy = ({ skipsSyncs }: MemberStatus, proxy: SyncProxy | undefined): boolean =>
  !skipsSyncs && proxy !== undefined && proxy.problem === undefined;

/** Whether the proxy holds acknowledgments for a sync in flight. */
export const isSyncing = (proxy: SyncProxy | undefined): boolean =>
  proxy?.responds === true && typeof proxy.report?.syncingMs === 'number';

/** Whether a sync has failed, so that the relay log on disk may have a gap. */
export const hasFailedSync = (proxy: SyncProxy | undefined): boolean =>
  typeof proxy?.report?.syncError === 'string';

/**
 * Whether the relay log may hold transactions that arrived through a proxy. A sync of those may have
 * failed without any report. A fence hides the previous route.
 */
export const mayHaveGap = (
  { receiver, syncPeriod }: MemberStatus,
  proxy: SyncProxy | undefined,
): boolean =>
  receiver.isProxied ||
  (receiver.host === FENCED_HOST && (proxy !== undefined || syncPeriod === 0));

/**
 * Whether a relay log that was just synced has no gap. A proxy knows that only once the replica has
 * connected through it.
 * @param proxy the state from a poll after that sync
 */
export const isRelayLogIntact = (status: MemberStatus, proxy: SyncProxy | undefined): boolean =>
  !hasFailedSync(proxy) &&
  (!mayHaveGap(status, proxy) || (proxy?.responds === true && status.receiver.state === 'on'));

/** Whether a replica is trying to connect through a proxy that has failed. */
export const isBlockedByProxy = ({ status: { receiver }, syncProxy }: ReachableMember): boolean =>
  receiver.isProxied && receiver.state === 'connecting' && syncProxy?.problem !== undefined;

/** Why a replica must leave its proxy at once; undefined if it need not. */
export function whyLeaveProxy(
  member: ReachableMember,
  primary: MemberObservation,
): string | undefined {
  const { status, syncProxy } = member;
  if (!status.receiver.isProxied) return undefined;
  const mayLeave = status.skipsSyncs || hasAppliedAll(status);
  if (syncProxy === undefined)
    return mayLeave && status.receiver.error !== '' ? 'it has no sync proxy' : undefined;
  if (syncProxy.problem === undefined) return undefined;
  // Unless the proxy still forwards, the applier reaches the end of the relay log by itself.
  const isForwarding = syncProxy.responds && !hasFailedSync(syncProxy) && hears(member, primary);
  if (!mayLeave && !isForwarding) return undefined;
  // A proxy that only the operator cannot reach is left in place.
  const isWorking = !syncProxy.responds && hears(member, primary) && primary.stalledMs < BLAME_MS;
  return isWorking ? undefined : `its sync proxy ${syncProxy.problem}`;
}

/**
 * Whether a replica may give up its direct connection. A proxy can respond without forwarding, so
 * after any sign of that, another replica must be there to acknowledge commits.
 */
function mayTryProxy(
  { name, syncProxy }: ReachableMember,
  members: readonly MemberObservation[],
): boolean {
  const others = responding(members)
    .filter((other) => other.name !== name)
    .map(({ status }) => status.receiver);
  if (others.some(({ state }) => state === 'on')) return true;
  return syncProxy?.isSuspect !== true && !others.some(({ isProxied }) => isProxied);
}

/** Why a connected replica should change its route when convenient; undefined if it should not. */
export function whyImproveRoute(
  member: ReachableMember,
  members: readonly MemberObservation[],
): string | undefined {
  const { status, syncProxy } = member;
  const { receiver, skipsSyncs, syncPeriod } = status;
  if (receiver.state !== 'on') return undefined;
  if (wantsProxy(status, syncProxy)) {
    const isDue = receiver.isProxied ? syncPeriod !== 0 : mayTryProxy(member, members);
    return isDue ? 'it is returning to its sync proxy' : undefined;
  }
  if (!receiver.isProxied) return undefined;
  if (skipsSyncs) return 'mysql.durability: received needs no sync proxy';
  return syncProxy === undefined ? 'its sync proxy is disabled' : undefined;
}

/** Describes the problem of a replica that has fallen back to a direct connection. */
export const describeFallback = ({ name, status, syncProxy }: ReachableMember): readonly string[] =>
  syncProxy?.problem === undefined ||
  status.skipsSyncs ||
  status.receiver.isProxied ||
  status.receiver.state === 'off'
    ? []
    : [`${name} replicates slowly, because its sync proxy ${syncProxy.problem}`];
