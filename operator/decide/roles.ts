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
 * Whether the member still has any setting of a primary. Its GTID set is not reliable until it has
 * been demoted.
 */
export const needsDemotion = (status: MemberStatus): boolean =>
  !status.superReadOnly || status.source || !status.readOnly;

/** A replica is considered to have lost its source after this long without hearing from it, ms. */
const HEARD_MS = 1000;

/**
 * Whether the replica is connected to that primary and has heard from it lately, by its own clock.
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
 * The most recently promoted member, in whatever state it is.
 * @returns undefined when no promotion is recorded, or when that member has lost its data since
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
 * Whether a failover was interrupted: an epoch is promised, but no member shows its epoch row. An
 * unreachable member may have that row, unacknowledged. It would return with the highest epoch and
 * win, discarding every write that the old primary acknowledged in the meantime. So a new epoch is
 * needed, even if the old primary works and no member is fenced.
 */
export const isHalfDone = (members: readonly MemberObservation[]): boolean =>
  highestPromise(members) > (highestRow(members)?.epoch ?? 0);
