import { responding, type ClusterObservation, type MemberObservation } from '../observation.ts';
import { lastPrimary } from '../roles.ts';
import { isOlder } from './series.ts';

/**
 * How long the operator waits for the last primary before electing another member, if all members
 * have restarted during a MySQL upgrade. Electing an upgraded member makes the upgrade
 * irreversible, but after this timeout, restoring writes matters more.
 */
export const COLD_START_MS = 60_000;

/**
 * After all members have restarted, returns the member to wait for before electing a primary. That
 * member is the last primary, and it is returned only if another member runs a newer MySQL. Without
 * the wait, the newer member could become primary just by starting first, and the upgrade could no
 * longer be rolled back.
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
