import { responding, type ClusterObservation, type MemberObservation } from './observation.ts';
import { lastPrimary } from './roles.ts';
import { isOlder } from './series.ts';

/**
 * After all members have restarted during a MySQL upgrade, how long the election waits for the last
 * primary. After that, restoring writes matters more than being able to roll back the upgrade.
 */
export const COLD_START_MS = 60_000;

/**
 * Returns the last primary if it runs an older MySQL than another member, so that an election after
 * a restart of all members waits for it. Otherwise an upgraded member could win just by starting
 * first, which would make the upgrade irreversible.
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
