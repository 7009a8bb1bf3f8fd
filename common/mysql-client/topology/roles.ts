import type { Status } from './status.ts';

/** How long a member's poll response stays valid for {@link Roles.currentUntil}. */
const RESPONSE_MS = 1000;
/**
 * A replica serves reads only if it has received an event or heartbeat from its source within this
 * time. Heartbeats are sent twice a second.
 */
const HEARD_MS = 2000;

/** The last observed state of a member. */
export interface KnownMember {
  readonly name: string;
  /** The last poll result. Absent after a failed poll, so that only reachable members count. */
  readonly last?: Status;
}

/** The names of the primary and of the members that may serve reads. */
export interface Roles {
  /** The highest epoch ever seen. */
  readonly epoch: number;
  readonly primary?: string;
  /**
   * Until this time, the client can be sure that no newer primary exists. The time is derived from
   * the latest poll responses of the primary and of a quorum. It is in milliseconds, on the same
   * clock as {@link Status.answeredAt}.
   */
  readonly currentUntil: number;
  /** Members that follow the primary. */
  readonly replicas: readonly string[];
  /** Members that may be read while there is no primary. */
  readonly lastResort: readonly string[];
}

type RespondingMember = KnownMember & { readonly last: Status };

/**
 * Derives the roles from the members' poll results.
 * @param known one entry for each member of the cluster
 * @param epoch the highest epoch seen so far. The returned epoch is never lower
 */
export function rolesOf(known: readonly KnownMember[], epoch: number): Roles {
  const responded = known.filter((one): one is RespondingMember => one.last !== undefined);
  const highest = Math.max(epoch, ...responded.map(({ last }) => last.epoch.number));
  const primary = responded.find(({ last }) => isPrimary(last, highest));
  const times = responded.map(({ last }) => last.answeredAt).toSorted((a, b) => b - a);
  const quorumAt = times[quorum(known.length) - 1] ?? -Infinity;
  const followers =
    primary === undefined
      ? []
      : responded.filter(({ last }) => follows(last, primary.last, highest));
  return {
    epoch: highest,
    ...(primary !== undefined && { primary: primary.name }),
    currentUntil: Math.min(primary?.last.answeredAt ?? -Infinity, quorumAt) + RESPONSE_MS,
    replicas: followers.map(({ name }) => name),
    lastResort: responded.filter(({ last }) => hasLastEpoch(last, highest)).map(({ name }) => name),
  };
}

/**
 * The standby members of a site without a primary, highest epoch first. A member that has missed
 * its site's promotion is left out, so that it cannot make a later failover look like a standby.
 * @param primaryEpoch the epoch of this site's last known primary
 */
export function standbysOf<T extends KnownMember>(
  known: readonly T[],
  primaryEpoch: number,
): readonly (T & RespondingMember)[] {
  const responded = known.filter((one): one is T & RespondingMember => one.last !== undefined);
  const others = responded.filter(({ last }) => last.isStandby !== true);
  const least = Math.max(primaryEpoch, ...others.map(({ last }) => last.epoch.number));
  return responded
    .filter(({ last }) => last.isStandby === true && last.epoch.number >= least)
    .toSorted((a, b) => b.last.epoch.number - a.last.epoch.number);
}

/**
 * How many members must respond so that at least one of them has the last acknowledged commit. Each
 * promotion is recorded by such a commit, so these responses also reveal any new primary. With N
 * members, an acknowledged commit is on the primary and on ⌊(N−1)/2⌋ replicas.
 */
const quorum = (members: number): number => members - Math.floor((members - 1) / 2);

/**
 * Whether a member is writable, and the latest epoch row (the record of the last promotion) names
 * that member as the primary. Replicas have the same row, so the server UUID in the row must be
 * compared too.
 */
const isPrimary = ({ writable, epoch, serverUuid }: Status, highest: number): boolean =>
  writable && epoch.number === highest && epoch.serverUuid === serverUuid;

function follows({ channel, epoch, writable }: Status, primary: Status, highest: number): boolean {
  if (writable || epoch.number !== highest || channel?.silentMs === undefined) return false;
  return channel.works && channel.sourceUuid === primary.serverUuid && channel.silentMs <= HEARD_MS;
}

/**
 * Whether a member is read-only and has the record of the latest known promotion (the epoch row).
 * Such a member is safe to read even if its replication is broken: it responds to clients only
 * after the operator has checked its data and turned off offline_mode. This also matches a primary
 * that was made read-only for being the only member with data.
 */
const hasLastEpoch = ({ writable, epoch }: Status, highest: number): boolean =>
  !writable && epoch.number === highest;
