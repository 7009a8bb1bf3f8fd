import type { Decision } from '../decision.ts';
import { responding, type MemberObservation, type ReachableMember } from '../observation.ts';
import { mayFence, type FenceVerdict } from '../quorum.ts';
import { isFenced, isOpen } from '../roles.ts';

/* The limits for one file operation. A disk that finishes each within them is only slow. */

/** The cluster is not reported as healthy if clients have waited this long, ms. */
const REPORT_MS = 2000;
/** A change of the primary does without the member if it can, ms. */
const AVOID_MS = 3000;
/** A primary is replaced if sessions are blocked and no commit finishes, ms. */
const WITHOUT_COMMITS_MS = 6000;
/** A primary is replaced if sessions are blocked, even though others commit, ms. */
const WITH_COMMITS_MS = 10_000;
/** The limit for DDL that no session queues behind. It may be syncing or deleting a huge file, ms. */
const DDL_MS = 60_000;
/** A primary is replaced if it fails to create files for this long. One query can fill a volume briefly, ms. */
const FILE_ERRORS_MS = 3000;
/** A replica's disk is probed if it takes this long to receive or apply one transaction, ms. */
const SLOW_TRANSACTION_MS = 1000;

/** Whether a member is slow to replicate, or is in the middle of a change of the primary. */
export function needsDiskProbe(member: ReachableMember): boolean {
  if (isOpen(member)) return false;
  const { applier, receiver, source } = member.status;
  const transactionMs = Math.max(applier.applyingMs ?? 0, receiver.queueingMs ?? 0);
  return source || isFenced(member) || transactionMs > SLOW_TRANSACTION_MS;
}

/** Whether the member would probably delay a change of the primary. */
export const hasHungDisk = ({ diskWait }: MemberObservation): boolean =>
  (diskWait?.pendingMs ?? 0) >= AVOID_MS;

/** Whether the member's last attempt to create a file failed. Replication needs new files too. */
export const hasFileErrors = ({ fileCheck }: MemberObservation): boolean =>
  fileCheck?.failure !== undefined;

/** Whether the member would be a bad primary because of its disk. */
export const hasBadDisk = (member: MemberObservation): boolean =>
  hasHungDisk(member) || hasFileErrors(member);

export const describeFileErrors = ({ name, fileCheck }: MemberObservation): string =>
  `${name} cannot create files (${fileCheck?.failure?.error ?? ''})`;

/**
 * Whether a primary should hand over because it cannot create files. It could not replicate
 * afterward, so all other members must work, and must have created a file well after its errors
 * began. A fault that they share then moves nothing.
 */
export function isFailing(
  members: readonly MemberObservation[],
  primary: ReachableMember,
): boolean {
  const { at, failure } = primary.fileCheck ?? { at: 0 };
  if (failure === undefined) return false;
  const confirmedAt = failure.since + FILE_ERRORS_MS;
  const isProven = (member: MemberObservation): boolean =>
    !hasBadDisk(member) && (member.fileCheck?.at ?? -Infinity) >= confirmedAt;
  const verdict = mayFence(members, primary.name);
  return (
    at >= confirmedAt &&
    members.every((member) => member.name === primary.name || isProven(member)) &&
    verdict.kind === 'may' &&
    !verdict.drain
  );
}

/** Whether a hung file operation has blocked a primary's clients for long enough to replace it. */
export function isBlockedByDisk({ diskWait }: MemberObservation): boolean {
  if (diskWait === undefined) return false;
  const { pendingMs, blocked, hasWaitingDdl, awaitsMetadataLock, sinceCommitMs } = diskWait;
  const withoutCommitsMs = Math.min(pendingMs, sinceCommitMs);
  if (blocked === 0) return hasWaitingDdl && withoutCommitsMs >= DDL_MS;
  const timeoutMs = hasWaitingDdl && !awaitsMetadataLock ? DDL_MS : WITH_COMMITS_MS;
  return withoutCommitsMs >= WITHOUT_COMMITS_MS || pendingMs >= timeoutMs;
}

export const describeHungDisk = ({ name, diskWait }: MemberObservation): string =>
  `a file operation on ${name} has been pending for ${Math.floor((diskWait?.pendingMs ?? 0) / 1000)} s`;

/** Reports a primary whose writes wait, although it is not replaced; undefined if none wait. */
export function reportWaitingWrites(primary: ReachableMember): Decision | undefined {
  const { name, status, commitWaitMs = 0 } = primary;
  if (isWaitingForDisk(primary)) {
    const reason = `statements on ${name} are waiting for its disk`;
    const remedy = `If this persists, check the disk of ${name}.`;
    return { kind: 'nothing', situation: 'suspected', reason, remedy };
  }
  if (commitWaitMs < REPORT_MS) return undefined;
  const reason = `commits on ${name} have been waiting for ${Math.floor(commitWaitMs / 1000)} s`;
  return status.awaitsAcknowledgment
    ? { kind: 'nothing', situation: 'degraded', reason: `${reason} for an acknowledgment` }
    : { kind: 'nothing', situation: 'suspected', reason };
}

function isWaitingForDisk({ diskWait }: MemberObservation): boolean {
  if (diskWait === undefined) return false;
  const { pendingMs, isSlow, blocked, hasWaitingDdl, sinceCommitMs } = diskWait;
  if (pendingMs >= REPORT_MS) return blocked > 0 || hasWaitingDdl;
  return blocked > 0 && isSlow && sinceCommitMs >= REPORT_MS;
}

/**
 * Chooses the members of a failover without one whose disk hangs or fails. That member still responds, so it
 * could block the fence, or win every election and never commit. Leaving it out is as safe as if it
 * were unreachable.
 * @param openPrimary name of a primary that responds and accepts clients
 * @returns undefined unless exactly one disk is bad, and the other members suffice
 */
export function fenceWithoutHungDisk(
  members: readonly MemberObservation[],
  openPrimary: string | undefined,
): (FenceVerdict & { readonly kind: 'may'; readonly without: string }) | undefined {
  // An open primary that only fails to create files can still be drained.
  const [hung, ...more] = responding(members).filter((member) =>
    member.name === openPrimary ? hasHungDisk(member) : hasBadDisk(member),
  );
  if (hung === undefined || more.length > 0) return undefined;
  const without = hung.name;
  if (openPrimary === undefined || openPrimary === without) {
    const verdict = mayFence(members, without);
    return verdict.kind === 'may' && !verdict.drain ? { ...verdict, without } : undefined;
  }
  const silenced: MemberObservation = { ...hung, contact: { kind: 'silent', forMs: 0 } };
  const verdict = mayFence(members.with(members.indexOf(hung), silenced), openPrimary);
  return verdict.kind === 'may' ? { ...verdict, without } : undefined;
}
