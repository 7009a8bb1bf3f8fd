import type { Status } from './status.ts';

/** Milliseconds for which a member's answer counts, for {@link Roles.currentUntil}. */
const RESPONSE_MS = 1000;
/** Milliseconds since a replica last heard from its source. Heartbeats come twice a second. */
const HEARD_MS = 2000;

/** What is known of one member. */
export interface KnownMember {
  readonly name: string;
  /** Its last answer; absent after a failed attempt, so that only members that answer count. */
  readonly last?: Status;
}

/** Which member is the primary, and which may be read, by name. */
export interface Roles {
  /** The highest epoch ever seen. */
  readonly epoch: number;
  readonly primary?: string;
  /**
   * Until then no newer primary can exist, since enough members have answered lately. Milliseconds
   * of the clock of {@link Status.respondedAt}.
   */
  readonly currentUntil: number;
  /** Members that follow the primary. */
  readonly replicas: readonly string[];
  /** Members that may be read while there is no primary. */
  readonly lastResort: readonly string[];
}

type CompletedRequest = KnownMember & { readonly last: Status };

/**
 * Concludes the roles.
 * @param known one entry for each member of the cluster
 * @param epoch the highest epoch seen before; the result's is never lower
 */
export function rolesOf(known: readonly KnownMember[], epoch: number): Roles {
  const responded = known.filter((one): one is CompletedRequest => one.last !== undefined);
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
 * So many members include at least one of those that acknowledged the last commit, and each new
 * primary's epoch is such a commit. A commit needs ⌊(N−1)/2⌋ replicas beside the primary.
 */
const quorum = (members: number): number => members - Math.floor((members - 1) / 2);

/** A copy of the epoch row is not enough: the row must name the member itself. */
const isPrimary = ({ writable, epoch, serverUuid }: Status, highest: number): boolean =>
  writable && epoch.number === highest && epoch.serverUuid === serverUuid;

function follows({ channel, epoch, writable }: Status, primary: Status, highest: number): boolean {
  if (writable || epoch.number !== highest || channel?.silentMs === undefined) return false;
  return channel.works && channel.sourceUuid === primary.serverUuid && channel.silentMs <= HEARD_MS;
}

/**
 * It has the last known primary's epoch row, whatever became of its channel since. Members are
 * closed to clients until they were compared, so one that answers may be read. The primary itself
 * is among them while it is the last member with data and takes no writes.
 */
const hasLastEpoch = ({ writable, epoch }: Status, highest: number): boolean =>
  !writable && epoch.number === highest;
