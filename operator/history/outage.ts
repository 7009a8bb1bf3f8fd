import type { HistoryEntry } from '../../common/history/entry.ts';
import type { Failover } from '../decide/decision.ts';
import { highestRow } from '../decide/epoch.ts';
import { responding, type MemberObservation } from '../decide/observation.ts';
import { isClosed, lastPrimary, servingPrimary } from '../decide/roles.ts';

/** The first attempt to replace a primary. Later attempts only finish its work. */
interface Attempt {
  readonly code: 'FAILOVER' | 'SWITCHOVER' | 'COLD_START';
  readonly from: string | undefined;
  readonly cause: string;
  readonly reason: string;
  readonly beganAt: number;
  /** The highest epoch before the attempt. */
  readonly epoch: number;
}

const TITLES = {
  FAILOVER: 'Failover',
  SWITCHOVER: 'Switchover',
  COLD_START: 'Cold start',
} as const;

/**
 * Follows the time without a primary, to describe the promotion that ends it. It only observes, and
 * has no part in any decision. Times are on the operator's monotonic clock.
 */
export class Outage {
  /** The primary that was last seen to work, and when. */
  #served: { readonly name: string; readonly at: number } | undefined;
  #attempt: Attempt | undefined;

  /** Called with the entry of each change of the primary, which has no session counts yet. */
  onEnd: (entry: HistoryEntry) => void = () => undefined;

  /** Called in each round of the control loop, unless the primary is changing. */
  observe(members: readonly MemberObservation[], needsPrimary: boolean, now: number): void {
    const primary = servingPrimary(members);
    if (primary === undefined) return;
    // An attempt can fail after its winner has begun to accept writes.
    const epoch = primary.status.row?.epoch ?? 0;
    if (!needsPrimary && epoch > (this.#attempt?.epoch ?? Infinity))
      this.end(primary.name, epoch, now);
    this.#served = { name: primary.name, at: now - primary.stalledMs };
    if (!needsPrimary) this.#attempt = undefined;
  }

  /** @param respondedAt when the old primary last responded, or the current time if that is unknown */
  attempt(plan: Failover, members: readonly MemberObservation[], respondedAt: number): void {
    const { situation, reason } = plan;
    // A failure of the primary during a switchover turns it into a failover.
    const isEscalated =
      this.#attempt?.code === 'SWITCHOVER' && ['crashed', 'silent', 'stalled'].includes(situation);
    if (this.#attempt !== undefined && !isEscalated) return;
    const isCold = responding(members).every(isClosed);
    this.#attempt = {
      code: situation === 'switchover' ? 'SWITCHOVER' : isCold ? 'COLD_START' : 'FAILOVER',
      from: plan.from ?? lastPrimary(members)?.name ?? this.#served?.name,
      cause: situation,
      epoch: highestRow(members)?.epoch ?? 0,
      reason,
      beganAt: Math.min(respondedAt, this.#served?.at ?? Infinity),
    };
  }

  /** Call it when the writes move to the other site, which is no outage of this one. */
  forget(): void {
    [this.#served, this.#attempt] = [undefined, undefined];
  }

  end(to: string, epoch: number, now: number): void {
    if (this.#attempt === undefined) return;
    const { code, from = null, cause, reason, beganAt } = this.#attempt;
    this.#attempt = undefined;
    this.#served = { name: to, at: now };
    const isMove = from !== null && from !== to;
    this.onEnd({
      at: new Date().toISOString(),
      layer: 'mysql',
      process: to,
      code,
      text: `${TITLES[code]} ${isMove ? `from ${from} ` : ''}to ${to}: ${reason}`,
      ...(code === 'FAILOVER' && { isWarning: true }),
      durationMs: Math.round(now - beganAt),
      failover: { from, to, epoch, cause, reason, sessions: null },
    });
  }
}
