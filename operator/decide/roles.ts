import { FENCED_HOST } from '../../common/names.ts';
import { highestPromise, highestRow } from './epoch.ts';
import {
  responding,
  type ReachableMember,
  type MemberObservation,
  type MemberStatus,
} from './observation.ts';

/** Whether clients can write there. */
export const isOpen = ({ status }: ReachableMember): boolean => !status.readOnly && !status.offline;

/** Whether it is closed, as after a start or a demotion: no clients, no writes. */
export const isClosed = ({ status }: ReachableMember): boolean =>
  status.offline && status.superReadOnly && !status.source;

/** Whether it follows nobody, for good. */
export const isFenced = ({ status }: ReachableMember): boolean =>
  status.receiver.host === FENCED_HOST;

/**
 * Whether it still is a primary in some way, and must be demoted before its data means anything.
 */
export const needsDemotion = (status: MemberStatus): boolean =>
  !status.superReadOnly || status.source || !status.readOnly;

/** A replica that has heard nothing for so long has lost its source, ms. */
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
 * The member that the highest epoch row names, in whatever state it is.
 * @returns undefined when there is no row, or when that member has lost its data since
 */
export function lastPrimary(members: readonly MemberObservation[]): MemberObservation | undefined {
  const row = highestRow(members);
  const named = members.find(({ name }) => name === row?.member);
  const hasOtherData = named?.status !== undefined && named.status.serverUuid !== row?.serverUuid;
  return hasOtherData ? undefined : named;
}

/** The primary that works: promoted last, open for writes, and answering. */
export function servingPrimary(members: readonly MemberObservation[]): ReachableMember | undefined {
  const last = lastPrimary(members);
  return responding(members).find((member) => member.name === last?.name && isOpen(member));
}

/**
 * Whether a failover stopped between its first promise and its epoch row: an epoch is promised,
 * and no member shows its row. A member that does not answer may have that row, unacknowledged. It
 * would come back with the highest epoch, and win over all that the old primary acknowledges until
 * then. So a new epoch comes first, even where the old primary works and no member is fenced.
 */
export const isHalfDone = (members: readonly MemberObservation[]): boolean =>
  highestPromise(members) > (highestRow(members)?.epoch ?? 0);
