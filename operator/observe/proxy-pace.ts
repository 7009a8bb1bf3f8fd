import { count } from '../../common/gtid/set.ts';
import type { ReachableMember } from '../decide/observation.ts';

/** After this long without a change, the proxies are polled only at the given interval, ms. */
const IDLE = { afterMs: 10_000, everyMs: 2000 } as const;

/** Polls the sync proxies less often while the cluster is idle, since they have no work then. */
export class ProxyPace {
  #state = '';
  #changedAt = -Infinity;
  #polledAt = -Infinity;

  /** Whether this round polls the proxies. Call it once in each round. */
  isDue(members: readonly ReachableMember[], hasHungCommit: boolean, now: number): boolean {
    const state = members
      .map(({ name, status }) => `${name} ${status.receiver.state} ${count(status.executed)}`)
      .join();
    if (state !== this.#state || hasHungCommit) this.#changedAt = now;
    this.#state = state;
    if (now - this.#changedAt >= IDLE.afterMs && now - this.#polledAt < IDLE.everyMs) return false;
    this.#polledAt = now;
    return true;
  }
}
