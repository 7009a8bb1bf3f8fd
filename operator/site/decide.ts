import { quorum } from '../../common/mysql/members.ts';
import { FIRST_SITE } from '../../common/mysql/sites.ts';
import type { Decision } from '../decide/decision.ts';
import { highestRow } from '../decide/epoch.ts';
import { planFailover } from '../decide/failover/plan-failover.ts';
import {
  hasAppliedAll,
  responding,
  type ClusterObservation,
  type EpochRow,
  type MemberObservation,
  type ReachableMember,
} from '../decide/observation.ts';
import { counts } from '../decide/quorum.ts';
import { isHalfDone, isOpen, servingPrimary } from '../decide/roles.ts';
import { allRespond, planStandby, seesEveryRow } from './decide-standby.ts';
import { activePeerOf, type SiteObservation } from './observation.ts';

/* Decides whether this site may have a primary. docs/internals/sites.md has the reasons. */

export const siteOf = (row: EpochRow | undefined): string => row?.site ?? FIRST_SITE;

const isHandover = ({ member }: EpochRow): boolean => member === '';

/** Whether the members that respond leave the writes to the other site. */
export function isStandby({
  members,
  site,
}: Pick<ClusterObservation, 'members' | 'site'>): boolean {
  const row = highestRow(responding(members));
  return site?.peer !== undefined && (row === undefined || siteOf(row) !== site.id);
}

/** @param decideWithin the decision of a site that may accept writes */
export function decideAmongSites(
  observation: ClusterObservation,
  decideWithin: (observation: ClusterObservation) => Decision,
): Decision {
  const { members, site } = observation;
  if (site?.peer === undefined)
    return refuseWithoutPeer(members, site?.id ?? FIRST_SITE) ?? decideWithin(observation);
  const stray = strayAmong(members, site);
  if (!isStandby(observation) && stray === undefined)
    return unlessDeposed(observation, site, asTakeover(decideWithin(observation), members));
  const reachable = responding(members);
  if (reachable.length < quorum(members.length))
    return waiting(`only ${reachable.length} of ${members.length} members respond`);
  // Such a relay log can have a later epoch row, which names this site again.
  const applying = reachable.filter(hasOwnBacklog);
  if (applying.length > 0)
    return stepping(applying, 'apply', 'the last transactions of this site are being applied');
  if (stray === undefined ? isHalfDone(reachable) && !seesEveryRow(members) : !allRespond(members))
    return waiting('a member that does not respond may have taken part in a promotion');
  if (stray?.status.isGivenUp === false)
    return stepping([stray], 'give up', 'it alone has the epoch row of an abandoned promotion');
  const row = highestRow(reachable.filter((one) => one !== stray));
  if (row === undefined || !isHandover(row) || isFinal(row, members) || isRejoining(members, site))
    return planStandby(observation, site, row);
  const reason = 'the handover to the other site was interrupted';
  return handingOver(planFailover(observation, 'half-done', { reason }), siteOf(row));
}

/** The failover that follows a handover completes a planned switch, and reports no failure. */
function asTakeover(decision: Decision, members: readonly MemberObservation[]): Decision {
  const row = highestRow(members);
  if (decision.kind !== 'failover' || row === undefined || !isHandover(row)) return decision;
  return { ...decision, situation: 'switchover', reason: 'this site has been handed the writes' };
}

const waiting = (reason: string): Decision => ({ kind: 'wait', situation: 'no-primary', reason });

function stepping(
  members: readonly ReachableMember[],
  action: 'apply' | 'give up',
  reason: string,
): Decision {
  const steps = members.map(({ name }) => ({ member: name, action, reason }));
  return { kind: 'standby', situation: 'no-primary', reason, steps };
}

/**
 * The member that wrote the highest epoch row, if the others have gone back to following the other
 * site without it. Electing it would resume a forced promotion, perhaps weeks later. Only when all
 * members respond is it certain that the row was never acknowledged.
 */
function strayAmong(
  members: readonly MemberObservation[],
  { id }: SiteObservation,
): ReachableMember | undefined {
  const reachable = responding(members);
  const row = highestRow(reachable);
  const writer = reachable.find(({ status }) => status.serverUuid === row?.serverUuid);
  if (row === undefined || writer === undefined || isOpen(writer)) return undefined;
  const others = reachable.filter((one) => one !== writer);
  const theirs = highestRow(others);
  const lacksRow = (one: ReachableMember): boolean =>
    counts(one) && (one.status.receiver.isToPeer === true || hasAppliedAll(one.status));
  const wentBack = ({ status }: ReachableMember): boolean =>
    status.receiver.isToPeer === true && (status.promise?.epoch ?? 0) >= row.epoch;
  const isAlone = theirs !== undefined && theirs.epoch < row.epoch && siteOf(theirs) !== id;
  // After `site rejoin`, the others have new data, and no longer show that they went back.
  const isAbandoned = writer.status.isGivenUp || (others.every(lacksRow) && others.some(wentBack));
  return isAlone && isAbandoned ? writer : undefined;
}

/** Members that are given up cannot repeat a handover, and the other site does not need one. */
const isRejoining = (members: readonly MemberObservation[], site: SiteObservation): boolean =>
  activePeerOf(site) !== undefined && responding(members).some(({ status }) => status.isGivenUp);

const hasOwnBacklog = ({ status }: ReachableMember): boolean =>
  !status.receiver.isToPeer &&
  !status.isGivenUp &&
  status.applier.error === '' &&
  !hasAppliedAll(status);

const handingOver = (decision: Decision, site: string): Decision =>
  decision.kind === 'failover' ? { ...decision, site } : decision;

/**
 * Whether every later election on this site will find a handover. A member follows the other site
 * only after an operator has established that.
 */
function isFinal(row: EpochRow, members: readonly MemberObservation[]): boolean {
  const bound = having(row, members).filter(
    (one) => counts(one) && (one.status.promise?.epoch ?? 0) <= row.epoch,
  );
  return bound.length >= quorum(members.length) || isFollowed(row, members);
}

const having = (
  { epoch }: EpochRow,
  members: readonly MemberObservation[],
): readonly ReachableMember[] =>
  responding(members).filter(({ status }) => status.row?.epoch === epoch);

const isFollowed = (row: EpochRow, members: readonly MemberObservation[]): boolean =>
  having(row, members).some(({ status }) => status.receiver.isToPeer);

const isApplyingBacklog = (member: ReachableMember): boolean =>
  hasOwnBacklog(member) && member.status.applier.running;

/** Whether a handover is final, or may be once it is applied. A failover would write it again. */
export function hasHandedOver(members: readonly MemberObservation[], id: string): boolean {
  const row = highestRow(responding(members));
  if (row === undefined || !isHandover(row) || siteOf(row) === id) return false;
  return isFinal(row, members) || responding(members).some(isApplyingBacklog);
}

/** Gives way to a site that an administrator has promoted by force. */
function unlessDeposed(
  observation: ClusterObservation,
  site: SiteObservation,
  decision: Decision,
): Decision {
  const { members } = observation;
  const primary = servingPrimary(members);
  if (site.contact.kind === 'not polled' && decision.kind === 'failover' && primary === undefined)
    return waiting('checking whether the other site has been promoted');
  const { peer, id } = site;
  const theirs = activePeerOf(site)?.epoch ?? -1;
  const own = highestRow(members)?.epoch ?? 0;
  if (peer === undefined || theirs < own || (theirs === own && peer.id < id)) return decision;
  if (decision.kind === 'failover' || primary === undefined) return handingOver(decision, peer.id);
  const reason = `the other site accepts writes in the later epoch ${theirs}`;
  const why = { reason, from: primary.name, isOpen: true, drain: true };
  return handingOver(planFailover(observation, 'deposed', why), peer.id);
}

/** Keeps an installation that has lost its record of the sites from becoming a second writable one. */
function refuseWithoutPeer(
  members: readonly MemberObservation[],
  id: string,
): Decision | undefined {
  const row = highestRow(members);
  if (row === undefined || (siteOf(row) === id && !isFollowed(row, members))) return undefined;
  if (servingPrimary(members) !== undefined) return undefined;
  return {
    kind: 'refuse',
    situation: 'no-primary',
    reason: 'the members belong to one of two sites, but the operator has no record of the sites',
    remedy:
      'Restore site.json in the data directory, or the key "site" of the ConfigMap holdfast-state.',
  };
}
