import { count } from '../../common/gtid/set.ts';
import { hasAppliedAll, responding, type MemberObservation } from '../decide/observation.ts';
import { hears, servingPrimary } from '../decide/roles.ts';

/**
 * How closely an operator watches the members.
 * - `active`: there are writes, or something is wrong.
 * - `resting`: the cluster is healthy and idle. The members' status is polled as usual, and the rest less often.
 * - `standby`: another operator does the work.
 */
export type Pace = 'active' | 'resting' | 'standby';

/** At rest and on standby, the interval between checks on which no failover depends, ms. */
export const RESTING_MS = 5000;
/** A healthy cluster is at rest after this long without a transaction, ms. */
const IDLE_MS = 10_000;

/** Detects a cluster that is healthy and idle. */
export class Rest {
  #state: string | undefined;
  #since = 0;

  /**
   * Call it in each round of polls.
   * @param isSuspect whether a statement or a poll has been slow
   */
  isReached(members: readonly MemberObservation[], isSuspect: boolean, now: number): boolean {
    const state = isSuspect ? undefined : idleStateOf(members);
    if (state === undefined || state !== this.#state) this.#since = now;
    this.#state = state;
    return now - this.#since >= IDLE_MS;
  }
}

/** Identifies the primary and its position; undefined unless all members are in sync with it. */
function idleStateOf(members: readonly MemberObservation[]): string | undefined {
  const primary = servingPrimary(members);
  if (primary === undefined || primary.status.waiting > 0) return undefined;
  const transactions = count(primary.status.executed);
  const inSync = responding(members).filter(
    (member) =>
      hears(member, primary) &&
      hasAppliedAll(member.status) &&
      count(member.status.executed) === transactions,
  );
  return inSync.length === members.length - 1 ? `${primary.name} ${transactions}` : undefined;
}
