import { quorum } from '../../common/mysql/members.ts';
import { witnessesAmong } from '../decide/failover/witness.ts';
import { responding, type MemberObservation } from '../decide/observation.ts';
import { counts } from '../decide/quorum.ts';
import { servingPrimary } from '../decide/roles.ts';
import type { Diagnosis } from './diagnosis.ts';

/** The typical duration of a failover without lag. */
const STEPS_SECONDS = 0.3;

/**
 * Estimates how long writes would pause if the primary crashed now. Only the replica with less lag
 * matters: it would be promoted, and must first apply its backlog. The other replica only has to
 * receive transactions.
 * @returns null if there is no primary, or if the other members could not replace the primary
 */
export function expectedFailoverSeconds(
  members: readonly MemberObservation[],
  diagnosis: Diagnosis,
): number | null {
  const primary = servingPrimary(members);
  const others = witnessesAmong(
    responding(members).filter((one) => one.name !== primary?.name && counts(one)),
  );
  const lags = others
    .filter(({ status }) => status.applier.running && !status.isMarkedErrant)
    .map(({ name }) => diagnosis.get(name)?.lagSeconds ?? 0);
  if (primary === undefined || others.length < quorum(members.length) || lags.length === 0)
    return null;
  return Math.round(10 * (STEPS_SECONDS + Math.min(...lags))) / 10;
}
