import { responding, type ClusterObservation, type MemberObservation } from './observation.ts';
import { lastPrimary } from './roles.ts';
import { isOlder } from './series.ts';

/** After this long, writes are more important than the way back to the old series. */
export const COLD_START_MS = 60_000;

/**
 * The last primary, if a cold start should not elect without it: the order in which the members
 * start must not take an upgrade past its point of no return.
 */
export function awaitedPrimary({
  members,
  outdated,
  coldStartMs = Infinity,
}: ClusterObservation): string | undefined {
  const primary = lastPrimary(members);
  if (primary === undefined || coldStartMs >= COLD_START_MS) return undefined;
  const mayBeNewer = (member: MemberObservation): boolean =>
    primary.status === undefined
      ? outdated.includes(primary.name) && !outdated.includes(member.name)
      : isOlder(primary, member);
  return responding(members).some(mayBeNewer) ? primary.name : undefined;
}
