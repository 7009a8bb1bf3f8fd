import { count, sameGtidSet, subtract } from '../../common/gtid/set.ts';
import type { MemberObservation, MemberStatus } from '../decide/observation.ts';
import { isReceiving } from '../decide/repair/backlog.ts';

/** The assumed sync throughput of a slow disk, in bytes per ms (10 MB/s). */
const SLOWEST_SYNC = 10_000;
/**
 * The more binary log bytes the primary has recently written, the longer a commit can wait before
 * it counts as hung. Bytes are counted from this many ms before commits last made progress, because
 * a commit can start writing before the previous one finishes.
 */
const OVERLAP_MS = 1000;
/**
 * If a replica has been receiving the same transaction for this many ms, the operator assumes that
 * the transaction is large. While that transfer lasts, the primary's waiting commits do not count
 * as hung.
 */
const LARGE_MS = 1000;
/**
 * How long completed syncs can excuse waiting commits, ms. A commit on a slow disk needs several
 * syncs in sequence, but InnoDB also syncs files that no commit waits for.
 */
const SYNCS_MS = 15_000;

interface Evidence {
  readonly now: number;
  /** The other members that respond. */
  readonly replicas: readonly MemberStatus[];
  /** A DDL statement is making progress within its commit. */
  readonly isDdlAdvancing?: boolean;
}

interface Sample {
  readonly at: number;
  readonly binlogBytes: number;
}

/**
 * Detects a primary whose commits hang: sessions wait in a commit, with no sign of progress. A
 * commit that is slow but progressing does not count as hung. Times are on the operator's monotonic
 * clock, ms.
 */
export class HungCommits {
  #last: { readonly name: string; readonly status: MemberStatus } | undefined;
  #committedAt = 0;
  #progressAt = 0;
  #syncedAt = 0;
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
   * The time that the primary is allowed for syncing its latest binary log writes, ms. The
   * allowance is needed because MySQL reports no progress during a sync.
   */
  get allowanceMs(): number {
    const bytes = (this.#samples.at(-1)?.binlogBytes ?? 0) - (this.#samples[0]?.binlogBytes ?? 0);
    return Math.floor(Math.max(0, bytes) / SLOWEST_SYNC);
  }

  /** How long commits have waited while none finished, for whatever reason. */
  waitingMs(now: number): number {
    return now - this.#committedAt;
  }

  /**
   * Returns how long commits have been hung, minus {@link allowanceMs}; 0 if no commit is hung.
   * Call this method with each observation.
   */
  lastingMs(
    { name, status }: Pick<MemberObservation, 'name' | 'status'>,
    { now, replicas, isDdlAdvancing = false }: Evidence,
  ): number {
    if (status === undefined) return 0;
    const before = this.#last?.name === name ? this.#last.status : undefined;
    if (before === undefined) this.#samples = [];
    if (before !== status) this.#samples.push({ at: now, binlogBytes: status.disk.binlogBytes });
    this.#last = { name, status };
    const isNewGroup = before === undefined || hasAdvanced(before, status);
    const isSynced = before !== undefined && hasSynced(before, status);
    if (isNewGroup) this.#committedAt = now;
    if (isSynced) this.#syncedAt = Math.min(now, this.#progressAt + SYNCS_MS);
    if (isNewGroup || isSynced) this.#groupSize = Infinity;
    if (this.#groupSize === Infinity && status.awaitsAcknowledgment)
      this.#groupSize = status.waiting;
    const isAwaited = (replica: MemberStatus): boolean =>
      isInTransit(status, replica) && !hasWholeGroup(status, replica, this.#groupSize);
    if (isNewGroup || replicas.some(isAwaited)) this.#progressAt = now;
    if (isDdlAdvancing && !status.awaitsAcknowledgment) this.#progressAt = now;
    while ((this.#samples[1]?.at ?? Infinity) < this.#progressAt - OVERLAP_MS)
      this.#samples.shift();
    // Drop the intermediate sample to bound memory use: only the first and the last matter during a
    // stall.
    if ((this.#samples.at(-2)?.at ?? 0) > this.#progressAt) this.#samples.splice(-2, 1);
    return Math.max(0, now - Math.max(this.#progressAt, this.#syncedAt) - this.allowanceMs);
  }
}

/** Whether a commit has finished between two statuses, or none is waiting. */
const hasAdvanced = (before: MemberStatus, now: MemberStatus): boolean =>
  now.waiting === 0 || !sameGtidSet(before.executed, now.executed);

/** Whether commits may be waiting for a disk that still completes syncs. */
const hasSynced = (before: MemberStatus, now: MemberStatus): boolean =>
  !now.awaitsAcknowledgment && now.isDiskFull !== true && now.disk.syncs > before.disk.syncs;

/**
 * Whether a transaction appears to be on its way to the replica's relay log. This can also be true
 * for a broken connection, until the replica's network timeout expires.
 */
const isInTransit = (primary: MemberStatus, replica: MemberStatus): boolean =>
  (primary.sending && replica.receiver.state === 'on') ||
  (primary.awaitsAcknowledgment && isReceiving(replica));

/**
 * Whether the replica has received all transactions of the primary's waiting group commit. If so,
 * the replica should already have acknowledged them. Any data that it still receives belongs to
 * later transactions, and does not show that the waiting commits are progressing.
 */
const hasWholeGroup = (primary: MemberStatus, replica: MemberStatus, groupSize: number): boolean =>
  (replica.receiver.queueingMs ?? 0) < LARGE_MS &&
  count(subtract(replica.received, primary.executed)) > groupSize;
