import { quorum } from '../../common/mysql/members.ts';
import { responding, type MemberObservation } from '../decide/observation.ts';
import { counts } from '../decide/quorum.ts';
import { servingPrimary } from '../decide/roles.ts';
import { witnessesAmong } from '../decide/witness.ts';
import type { Diagnosis } from './diagnosis.ts';

/** The typical duration of a failover without lag. */
const STEPS_SECONDS = 0.3;

/**
 * Estimates how long writes would pause if the primary crashed now. Only the smaller replica lag
 * counts: the promoted replica must apply its backlog, while the other only has to receive.
 * @returns null without a primary, or if the other members could not replace it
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
