import { endpointsText } from '../../common/mysql/members.ts';
import type { Context } from '../act/context.ts';
import { responding, type ClusterObservation } from '../decide/observation.ts';
import type { SiteView } from '../view.ts';
import { isStandby } from './decide.ts';
import { activePeerOf, peerStatusOf } from './observation.ts';

/** The lag of each member of a standby site, by name. Empty on any other site. */
export function standbyLags(
  { peer }: Pick<Context, 'peer'>,
  observation: ClusterObservation,
): ReadonlyMap<string, number | null> {
  const { site, members } = observation;
  if (site === undefined || !isStandby(observation)) return new Map();
  return new Map(
    responding(members).map(({ name, status }) => [
      name,
      activePeerOf(site) && status.row ? peer.lagSeconds(status.executed) : null,
    ]),
  );
}

/** @returns undefined if there is no other site */
export function siteView(
  context: Pick<Context, 'peer' | 'quorum'>,
  observation: ClusterObservation,
): SiteView | undefined {
  const { site } = observation;
  if (site?.peer === undefined) return undefined;
  const theirs = peerStatusOf(site);
  const lags = [...standbyLags(context, observation).values()].filter((lag) => lag !== null);
  const standby = isStandby(observation);
  return {
    role: standby ? 'standby' : 'active',
    peer: endpointsText([site.peer]),
    // A promotion needs a quorum.
    lagSeconds: standby
      ? (lags.toSorted((a, b) => a - b)[context.quorum - 1] ?? null)
      : theirs === undefined
        ? null
        : context.peer.lagSeconds(theirs.executed),
    problem: site.contact.kind === 'unreachable' ? site.contact.problem : null,
  };
}
