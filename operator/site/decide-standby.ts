import {
  abbreviateGtidSet,
  contains,
  count,
  union,
  EMPTY_GTID_SET,
  type GtidSet,
} from '../../common/gtid/set.ts';
import { endpointsText, quorum } from '../../common/mysql/members.ts';
import type { Decision, StandbyStep } from '../decide/decision.ts';
import {
  everything,
  responding,
  type ClusterObservation,
  type EpochRow,
  type MemberObservation,
  type ReachableMember,
} from '../decide/observation.ts';
import { counts } from '../decide/quorum.ts';
import { isHeld } from '../decide/repair/unlogged.ts';
import { follows, needsDemotion } from '../decide/roles.ts';
import { counted } from '../diagnose/text.ts';
import { activePeerOf, peerStatusOf, type SiteObservation } from './observation.ts';

/* What each member of a standby site needs in order to follow the other site. */

export const PROMOTE = 'npx holdfast site promote --accept-loss';

interface Standby {
  readonly members: readonly MemberObservation[];
  readonly site: SiteObservation;
  /** The highest epoch row, which is final. Undefined while no member has data. */
  readonly row: EpochRow | undefined;
}

/** The member's transactions that the writable site lacks. */
export const divergenceOf = ({ status }: ReachableMember, site: SiteObservation): GtidSet =>
  activePeerOf(site)?.extra.get(status.serverUuid) ?? EMPTY_GTID_SET;

const needsSeed = ({ status }: ReachableMember): boolean =>
  status.isGivenUp || status.row === undefined;

export const allRespond = (members: readonly MemberObservation[]): boolean =>
  responding(members).length === members.length;

/** Whether the responding members have each acknowledged epoch row that any member has. */
export const seesEveryRow = (members: readonly MemberObservation[]): boolean =>
  allRespond(members) || responding(members).filter(counts).length >= quorum(members.length);

/** Why replication cannot give the member the writable site's data. */
function whyOutdated(member: ReachableMember, site: SiteObservation): string | undefined {
  const peer = activePeerOf(site);
  if (peer === undefined) return undefined;
  const extra = divergenceOf(member, site);
  if (extra.size > 0) return `the other site lacks its transactions ${abbreviateGtidSet(extra)}`;
  if (member.status.gap !== undefined) return member.status.gap;
  if (member.status.mark.generation !== peer.generation)
    return 'it lacks the data that "holdfast data keep" kept on the other site';
  return member.status.receiver.state === 'on' || contains(everything(member), peer.purged)
    ? undefined
    : 'it needs binary logs that the other site has purged';
}

/** Whether the site could still be promoted, with the same transactions, after this member's wipe. */
export function isDispensable(
  { name, status }: ReachableMember,
  { members, site }: Omit<Standby, 'row'>,
): boolean {
  const others = responding(members).filter(
    (one) => one.name !== name && counts(one) && divergenceOf(one, site).size === 0,
  );
  // A clone copies its donor's mark, and the donor still has that data.
  const isOnlyCopy = isHeld(status) && status.mark.origin === status.serverUuid;
  return !isOnlyCopy && others.length >= quorum(members.length);
}

/** Seeds one member at a time, so that all but the first are cloned within the site. */
function seeding(member: ReachableMember, standby: Standby): StandbyStep | undefined {
  const { members, site, row } = standby;
  const waiting = responding(members).filter(needsSeed);
  const isBusy = members.some(
    (one) => one.work !== undefined && !responding([one]).some(counts) && one.name !== member.name,
  );
  if (waiting[0] !== member || isBusy) return undefined;
  const donor = responding(members).find(
    (one) =>
      !needsSeed(one) &&
      one.status.row?.epoch === row?.epoch &&
      one.status.applier.error === '' &&
      whyOutdated(one, site) === undefined,
  );
  if (donor === undefined && activePeerOf(site) === undefined) return undefined;
  if (donor !== undefined && (!counts(donor) || donor.status.offline)) return undefined;
  const reason = member.status.isGivenUp ? 'its data is being replaced' : 'it has no data yet';
  return { member: member.name, action: 'seed', reason, donor: donor?.name };
}

/** Whether the member would open with a handover that only it knows to be final. */
const awaitsSecond = (
  { name, status }: ReachableMember,
  { members, site, row }: Standby,
): boolean =>
  status.offline &&
  row?.member === '' &&
  activePeerOf(site) === undefined &&
  !responding(members).some((one) => one.name !== name && one.status.receiver.isToPeer);

function stepFor(member: ReachableMember, standby: Standby): StandbyStep | undefined {
  const { name, status } = member;
  const { site, row } = standby;
  if (needsSeed(member)) return seeding(member, standby);
  const outdated = whyOutdated(member, site);
  if (outdated !== undefined) {
    const isFirst =
      responding(standby.members).find(
        (one) => whyOutdated(one, site) !== undefined && isDispensable(one, standby),
      ) === member;
    if (isFirst) return { member: name, action: 'give up', reason: outdated };
    const isClosed = status.offline && status.receiver.state === 'off' && !needsDemotion(status);
    const mustClose = divergenceOf(member, site).size > 0 && !isClosed;
    return mustClose ? { member: name, action: 'close', reason: outdated } : undefined;
  }
  const isCurrent = status.row?.epoch === row?.epoch;
  const isContained = peerStatusOf(site)?.extra.get(status.serverUuid)?.size === 0;
  // The gateway streams from such members, so none may lack a handover that has yet to be sent.
  const mayFollow = isCurrent || (isContained && activePeerOf(site) !== undefined);
  const hasMoved = isContained && site.peer !== undefined && !follows(status, site.peer);
  const moved = hasMoved ? 'the address of the other site has changed' : undefined;
  // A wiped member may have acknowledged for a primary of this site that is now away.
  const isLatest = activePeerOf(site)?.epoch === row?.epoch || seesEveryRow(standby.members);
  const mayCount = isCurrent && isLatest;
  const reason = mayFollow ? (whyFollow(member, mayCount, isContained) ?? moved) : undefined;
  if (reason === undefined || awaitsSecond(member, standby)) return undefined;
  return { member: name, action: 'follow', reason, receives: isContained, counts: mayCount };
}

/**
 * The gateway must send a handover only after a quorum points at the other site. Every later quorum
 * then knows that it is final, and none writes it again, which the other site would never receive.
 * So one member goes first, and stays offline.
 */
function firstSteps({ members, site, row }: Standby): readonly StandbyStep[] | undefined {
  const current = responding(members).filter(
    (one) => !needsSeed(one) && one.status.row?.epoch === row?.epoch,
  );
  const isBegun = current.some(({ status }) => status.receiver.isToPeer);
  if (row?.member !== '' || isBegun || activePeerOf(site) !== undefined) return undefined;
  const closed = current.filter(({ status }) => status.offline || needsDemotion(status));
  const reason = 'it records that the handover is final';
  return (closed.length > 0 ? closed : current)
    .filter(({ work }) => work === undefined)
    .map(({ name }) => ({ member: name, action: 'point', reason }));
}

function whyFollow(
  { status }: ReachableMember,
  mayCount: boolean,
  isContained: boolean,
): string | undefined {
  const { receiver, applier } = status;
  if (!receiver.isToPeer || needsDemotion(status)) return 'it does not follow the other site yet';
  if (applier.error !== '')
    return isContained ? `its applier stopped: ${applier.error.slice(0, 200)}` : undefined;
  if (!applier.running) return 'its replication applier thread is stopped';
  if (isContained && receiver.state === 'off') return 'its replication receiver thread is stopped';
  if (mayCount && (status.promise?.own !== true || status.isMarkedErrant))
    return 'it does not count toward the quorum yet';
  return status.offline ? 'it is in offline_mode' : undefined;
}

function describeMember(member: MemberObservation, site: SiteObservation): string | undefined {
  const [there] = responding([member]);
  if (member.work !== undefined) return `${member.name}: ${member.work}`;
  if (there === undefined) return `${member.name} is unreachable`;
  if (needsSeed(there)) return `${member.name} waits for its copy of the data`;
  const { receiver } = there.status;
  const isReceiving = receiver.state === 'on' || activePeerOf(site) === undefined;
  const problem =
    whyOutdated(there, site) ??
    (isReceiving ? undefined : `it is not connected ${receiver.error.slice(0, 200)}`.trim());
  return problem && `${member.name}: ${problem}`;
}

/** Why no site is known to accept writes. */
function describePeer({ site, row }: Standby): { reason: string; remedy?: string } | undefined {
  const { contact } = site;
  if (contact.kind === 'not polled') return { reason: 'the other site has not been polled yet' };
  if (contact.kind === 'responds' && contact.status.isActive) return undefined;
  if (contact.kind === 'unreachable' && contact.problem.includes('Access denied'))
    return {
      reason: "the other site refuses this site's account, as after holdfast site remove",
      remedy: 'Export what you need, and delete this site.',
    };
  const state =
    contact.kind === 'responds' ? 'has no primary' : `is unreachable (${contact.problem})`;
  return {
    reason: `the other site ${state}`,
    ...(row && { remedy: `If it is lost, make this site writable: ${PROMOTE}.` }),
  };
}

/** Plans the next steps on a standby site of which a quorum responds. */
export function planStandby(
  { members }: ClusterObservation,
  site: SiteObservation,
  row: EpochRow | undefined,
): Decision {
  const standby = { members, site, row };
  const reachable = responding(members);
  const steps =
    firstSteps(standby) ??
    reachable
      .filter(({ work }) => work === undefined)
      .flatMap((member) => stepFor(member, standby) ?? []);
  const diverged = reachable
    .filter((one) => !needsSeed(one) && !isDispensable(one, standby))
    .map((one) => divergenceOf(one, site))
    .reduce((all, one) => union(all, one), EMPTY_GTID_SET);
  if (diverged.size > 0)
    return {
      kind: 'standby',
      situation: 'diverged',
      reason: `this site has ${counted(count(diverged), 'transaction')} that the writable site lacks: ${abbreviateGtidSet(diverged)}`,
      remedy: 'To save their binary logs and copy the other site, run npx holdfast site rejoin.',
      steps,
    };
  const peer = describePeer(standby);
  const trouble = [
    ...(peer === undefined ? [] : [peer.reason]),
    ...steps.map(({ member, reason }) => `${member}: ${reason}`),
    ...members
      .filter(({ name }) => steps.every(({ member }) => member !== name))
      .flatMap((member) => describeMember(member, site) ?? []),
  ];
  if (trouble.length > 0)
    return { kind: 'standby', situation: 'degraded', ...peer, reason: trouble.join('; '), steps };
  const address = endpointsText(site.peer === undefined ? [] : [site.peer]);
  const reason = `this site is a standby, and all members replicate from ${address}`;
  return { kind: 'standby', situation: 'healthy', reason, steps };
}
