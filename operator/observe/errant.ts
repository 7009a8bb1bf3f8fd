import { intersection, subtract, type GtidSet } from '../../common/gtid/set.ts';
import { withoutPending } from '../decide/repair/compare.ts';
import type { MemberWatcher } from './watcher.ts';

type Polled = Pick<MemberWatcher, 'member' | 'status' | 'times'>;

/** Poll results of a member and the primary. Times are on the operator's monotonic clock, ms. */
export interface Responses {
  readonly executed: GtidSet;
  readonly respondedAt: number;
  readonly primary: {
    readonly uuid: string;
    readonly executed: GtidSet;
    readonly askedAt: number;
    /** A commit is waiting for an acknowledgment or for the disk. */
    readonly isCommitting?: boolean;
  };
  readonly now: number;
}

interface Suspicion {
  /** Transactions that the member had and the primary lacked. */
  readonly extra: GtidSet;
  readonly respondedAt: number;
  /** The server_uuid of the primary that the member was compared with. */
  readonly primary: string;
  /**
   * The time at which a later poll confirmed that the primary still lacked the transactions in
   * `extra`.
   */
  readonly confirmedAt: number | undefined;
}

/**
 * Finds members with errant transactions, which are transactions that the primary lacks. A
 * difference counts only if a later poll confirms it, because a brief one is normal: the members
 * are polled at different times. A replica can also apply a commit long before it has synced and
 * acknowledged it, so the primary's unfinished commits never count.
 */
export class ErrantTransactions {
  readonly #suspicions = new Map<string, Suspicion>();

  /** {@link lastingMs} for the latest polls of a member and the primary; 0 if either is unknown. */
  of(member: Polled | undefined, source: Polled | undefined, now: number): number {
    if (member === undefined) return 0;
    const { name } = member.member;
    if (source?.status === undefined || member.status === undefined || member === source) {
      this.forget(name);
      return 0;
    }
    const { serverUuid: uuid, executed, waiting, awaitsAcknowledgment } = source.status;
    const isCommitting = waiting > 0 || awaitsAcknowledgment;
    return this.lastingMs(name, {
      executed: member.status.executed,
      respondedAt: member.times.respondedAt,
      primary: { uuid, executed, askedAt: source.times.askedAt, isCommitting },
      now,
    });
  }

  /** How long the member has had confirmed errant transactions, ms; 0 when it has none. */
  lastingMs(member: string, { executed, respondedAt, primary, now }: Responses): number {
    const known = this.#suspicions.get(member);
    const before = known?.primary === primary.uuid ? known : undefined;
    const suspected = before === undefined ? executed : intersection(before.extra, executed);
    const ahead = subtract(suspected, primary.executed);
    const extra = primary.isCommitting
      ? withoutPending(ahead, primary.executed, primary.uuid)
      : ahead;
    if (extra.size === 0) {
      this.#suspicions.delete(member);
      return 0;
    }
    if (before === undefined) {
      this.#suspicions.set(member, {
        extra,
        respondedAt,
        primary: primary.uuid,
        confirmedAt: undefined,
      });
      return 0;
    }
    if (primary.askedAt < before.respondedAt) return 0;
    const confirmedAt = before.confirmedAt ?? now;
    this.#suspicions.set(member, { ...before, confirmedAt });
    return now - confirmedAt;
  }

  forget(member: string): void {
    this.#suspicions.delete(member);
  }

  forgetAll(): void {
    this.#suspicions.clear();
  }
}
