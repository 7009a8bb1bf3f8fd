import { count, sameGtidSet, subtract } from '../../common/gtid/set.ts';
import { isReceiving } from '../decide/backlog.ts';
import type { MemberObservation, MemberStatus } from '../decide/observation.ts';

/** The assumed sync throughput of a slow disk, in bytes per ms (10 MB/s). */
const SLOWEST_SYNC = 10_000;
/**
 * Binary log bytes written up to this long before the last finished commit may belong to the next
 * one, so they count toward its allowed sync time, ms.
 */
const OVERLAP_MS = 1000;
/**
 * A replica that has been receiving one transaction for this long, ms, is taken to be busy with a
 * large one. The primary's commits then do not count as hung.
 */
const LARGE_MS = 1000;

interface Sample {
  readonly at: number;
  readonly binlogBytes: number;
}

/**
 * Detects a primary whose commits hang: sessions wait in a commit, and nothing shows that the commit
 * advances. A slow commit does not hang. Times are on the operator's monotonic clock, ms.
 */
export class HungCommits {
  #last: { readonly name: string; readonly status: MemberStatus } | undefined;
  #progressAt = 0;
  /** An upper bound on the size of the commit group that is waiting for its acknowledgment. */
  #groupSize = Infinity;
  /**
   * Samples of the bytes written to the binary log, oldest first, since just before the last
   * progress.
   */
  #samples: Sample[] = [];

  /** Starts over, after a period without observations. */
  forget(): void {
    this.#last = undefined;
  }

  /**
   * Time for the primary to sync what it has just written to its binary log, ms. MySQL reports no
   * progress during that one system call.
   */
  get allowanceMs(): number {
    const bytes = (this.#samples.at(-1)?.binlogBytes ?? 0) - (this.#samples[0]?.binlogBytes ?? 0);
    return Math.floor(Math.max(0, bytes) / SLOWEST_SYNC);
  }

  /**
   * For how long commits have hung beyond {@link allowanceMs}; 0 when they do not. Call it with each
   * observation.
   * @param replicas the other members that respond
   */
  lastingMs(
    { name, status }: Pick<MemberObservation, 'name' | 'status'>,
    { now, replicas }: { readonly now: number; readonly replicas: readonly MemberStatus[] },
  ): number {
    if (status === undefined) return 0;
    const before = this.#last?.name === name ? this.#last.status : undefined;
    if (before === undefined) this.#samples = [];
    if (before !== status) this.#samples.push({ at: now, binlogBytes: status.disk.binlogBytes });
    this.#last = { name, status };
    const isNewGroup = before === undefined || hasAdvanced(before, status);
    if (isNewGroup) this.#groupSize = Infinity;
    if (this.#groupSize === Infinity && status.awaitsAcknowledgment)
      this.#groupSize = status.waiting;
    const isAwaited = (replica: MemberStatus): boolean =>
      isInTransit(status, replica) && !hasWholeGroup(status, replica, this.#groupSize);
    if (isNewGroup || replicas.some(isAwaited)) this.#progressAt = now;
    while ((this.#samples[1]?.at ?? Infinity) < this.#progressAt - OVERLAP_MS)
      this.#samples.shift();
    // Drop the intermediate sample to bound memory use: only the first and the last matter during a
    // stall.
    if ((this.#samples.at(-2)?.at ?? 0) > this.#progressAt) this.#samples.splice(-2, 1);
    return Math.max(0, now - this.#progressAt - this.allowanceMs);
  }
}

/** Whether commits finish, or wait only for a disk that is busy and still completes syncs. */
const hasAdvanced = (before: MemberStatus, now: MemberStatus): boolean =>
  now.waiting === 0 ||
  !sameGtidSet(before.executed, now.executed) ||
  (!now.awaitsAcknowledgment && now.isDiskFull !== true && now.disk.syncs > before.disk.syncs);

/**
 * Whether a transaction is being transferred to the replica's relay log. A broken connection looks
 * the same until the replica times out.
 */
const isInTransit = (primary: MemberStatus, replica: MemberStatus): boolean =>
  (primary.sending && replica.receiver.state === 'on') ||
  (primary.awaitsAcknowledgment && isReceiving(replica));

/**
 * Whether the replica has already received the whole commit group that is waiting. The primary
 * keeps sending later commits during that wait, and a replica that is receiving those has already
 * sent its acknowledgment.
 */
const hasWholeGroup = (primary: MemberStatus, replica: MemberStatus, groupSize: number): boolean =>
  (replica.receiver.queueingMs ?? 0) < LARGE_MS &&
  count(subtract(replica.received, primary.executed)) > groupSize;
