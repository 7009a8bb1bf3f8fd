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
   * The time until which no newer primary can exist, because a quorum responded recently. In
   * milliseconds, on the clock of {@link Status.answeredAt}.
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
 * The number of members that always includes at least one that has the last acknowledged commit,
 * and therefore the epoch row of any new primary. A commit needs ⌊(N−1)/2⌋ replicas in addition to
 * the primary.
 */
const quorum = (members: number): number => members - Math.floor((members - 1) / 2);

/**
 * Whether a member is writable and the latest epoch row (the record of the last promotion) names
 * it. Having the row is not enough, since replicas have it too.
 */
const isPrimary = ({ writable, epoch, serverUuid }: Status, highest: number): boolean =>
  writable && epoch.number === highest && epoch.serverUuid === serverUuid;

function follows({ channel, epoch, writable }: Status, primary: Status, highest: number): boolean {
  if (writable || epoch.number !== highest || channel?.silentMs === undefined) return false;
  return channel.works && channel.sourceUuid === primary.serverUuid && channel.silentMs <= HEARD_MS;
}

/**
 * Whether a read-only member has the epoch row of the last known primary, regardless of the state
 * of its replication channel. Members stay offline until the operator has compared their data, so
 * any member that responds is safe to read. This includes the primary itself, while it is the last
 * member with data and accepts no writes.
 */
const hasLastEpoch = ({ writable, epoch }: Status, highest: number): boolean =>
  !writable && epoch.number === highest;
