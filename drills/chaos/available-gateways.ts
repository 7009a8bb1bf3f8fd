import { GATEWAYS, MEMBERS, proxyOf, ROLES, type Part, type Role } from './fault-parts.ts';

/** With a longer delay, the file operations of a few commits in a row can look like a stall. */
const TOLERABLE_DELAY_MS = 100;

/**
 * Lists the gateways through which writes must resume while a fault lasts: those that can
 * communicate with two intact members and the operator. Where docs/internals/failover.md promises
 * nothing, the list is empty.
 */
export function workingGateways(parts: readonly Part[]): readonly Role[] {
  if (mayKeepSlowPrimary(parts)) return [];
  const impaired = new Set(
    parts.flatMap((part) => ('victims' in part && part.kind !== 'cut' ? part.victims : [])),
  );
  const cuts = parts.filter((part) => part.kind === 'cut');
  // TCP needs both directions, so a one-way cut separates processes too.
  const sides = Map.groupBy(
    ROLES.filter((role) => !impaired.has(role)),
    (role) => cuts.map(({ victims }) => victims.includes(role)).join(),
  );
  const working = sides
    .values()
    .find((side) => canFailOver(side) || (parts.length === 1 && isReplicating(side)));
  return GATEWAYS.filter((gateway) => working?.includes(gateway));
}

const canFailOver = (side: readonly Role[]): boolean =>
  side.includes('operator') && MEMBERS.filter((member) => side.includes(member)).length >= 2;

/** Writes need no operator while the primary still reaches a replica through its sync proxy. */
const isReplicating = (side: readonly Role[]): boolean =>
  side.includes('primary') &&
  MEMBERS.slice(1).some((replica) => side.includes(replica) && side.includes(proxyOf(replica)));

/** A primary that makes progress is not replaced, however slowly its clients are served. */
function mayKeepSlowPrimary(parts: readonly Part[]): boolean {
  return parts.some(
    (part) =>
      part.kind === 'slow disk' &&
      (parts.length > 1 ||
        (part.victims.includes('primary') && (part.rule.delayMs ?? 0) > TOLERABLE_DELAY_MS)),
  );
}
