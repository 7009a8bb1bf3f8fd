import { isSameEndpoint, type Endpoint } from '../../common/mysql/members.ts';
import { FENCED_HOST } from '../../common/names.ts';
import { highestPromise, highestRow } from './epoch.ts';
import {
  responding,
  type ReachableMember,
  type MemberObservation,
  type MemberStatus,
} from './observation.ts';

/** Whether the member accepts writes from clients. */
export const isOpen = ({ status }: ReachableMember): boolean => !status.readOnly && !status.offline;

/** Whether the member is offline and read-only, as after a start or a demotion. */
export const isClosed = ({ status }: ReachableMember): boolean =>
  status.offline && status.superReadOnly && !status.source;

/** Whether the member is durably detached from any source. */
export const isFenced = ({ status }: ReachableMember): boolean =>
  status.receiver.host === FENCED_HOST;

/**
 * Whether the member still has a primary's settings: it is writable, or is a semisynchronous
 * source. Such a member must be demoted before its GTID set can be trusted.
 */
export const needsDemotion = (status: MemberStatus): boolean =>
  !status.superReadOnly || status.source || !status.readOnly;

/** Whether the endpoint is the member's configured source, connected or not. */
export const follows = ({ receiver }: MemberStatus, source: Endpoint): boolean =>
  isSameEndpoint(receiver, source);

/** A replica is considered to have lost its source after this long without hearing from it, ms. */
const HEARD_MS = 1000;

/**
 * Whether the replica is connected to `primary`, and has received something from it within
 * `HEARD_MS`. The time is measured on the replica's clock.
 */
export const hears = (
  { name, status: { receiver } }: ReachableMember,
  primary: MemberObservation,
): boolean =>
  name !== primary.name &&
  receiver.state === 'on' &&
  (receiver.heardMs ?? Infinity) < HEARD_MS &&
  receiver.host === primary.address.host &&
  receiver.port === primary.address.port;

/**
 * The most recently promoted member, even if it is now unreachable or read-only.
 * @returns undefined if no promotion is recorded, or if that member lost its data after the
 * promotion
 */
export function lastPrimary(members: readonly MemberObservation[]): MemberObservation | undefined {
  const row = highestRow(members);
  const named = members.find(({ name }) => name === row?.member);
  const hasOtherData = named?.status !== undefined && named.status.serverUuid !== row?.serverUuid;
  return hasOtherData ? undefined : named;
}

/** The most recently promoted member, if it responds and accepts writes. */
export function servingPrimary(members: readonly MemberObservation[]): ReachableMember | undefined {
  const last = lastPrimary(members);
  return responding(members).find((member) => member.name === last?.name && isOpen(member));
}

/**
 * Whether a failover was interrupted. A failover first records a new epoch (failover generation
 * number) on the members, and the new primary then commits a row with that epoch. This function
 * detects the first step without the second.
 *
 * An unreachable member may have written that row without getting an acknowledgment. On its return,
 * that member would have the highest epoch and win an election, which would discard the old
 * primary's later writes. So the operator must start another epoch, even if the old primary works
 * and no member is fenced.
 */
export const isHalfDone = (members: readonly MemberObservation[]): boolean =>
  highestPromise(members) > (highestRow(members)?.epoch ?? 0);
