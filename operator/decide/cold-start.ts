import { responding, type ClusterObservation, type MemberObservation } from './observation.ts';
import { lastPrimary } from './roles.ts';
import { isOlder } from './series.ts';

/**
 * How long a cold start waits for the last primary. After that, restoring writes matters more than
 * being able to roll back a MySQL upgrade.
 */
export const COLD_START_MS = 60_000;

/**
 * Returns the last primary if an election after a cold start should wait for it. Otherwise an
 * upgraded member could win just by starting first, which would make the upgrade irreversible.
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
