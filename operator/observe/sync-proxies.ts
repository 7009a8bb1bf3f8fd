import type { ReachableMember } from '../decide/observation.ts';
import { follows } from '../decide/roles.ts';
import type { Clock, Platform } from '../ports.ts';
import { RESTING_MS, type Pace } from './pace.ts';
import { SyncProxyWatcher } from './sync-proxy.ts';

/** Polls the sync proxies of all members. */
export class SyncProxies {
  readonly #watchers: ReadonlyMap<string, SyncProxyWatcher>;
  readonly #clock: Clock;
  #polledAt = -Infinity;

  constructor({ syncProxies }: Platform, clock: Clock, nudge: () => void) {
    this.#clock = clock;
    this.#watchers = new Map(
      [...(syncProxies ?? [])].map(([name, access]) => [
        name,
        new SyncProxyWatcher(access, clock, nudge),
      ]),
    );
  }

  get(member: string): SyncProxyWatcher | undefined {
    return this.#watchers.get(member);
  }

  /** Call it in each round of polls. */
  poll(reachable: readonly ReachableMember[], pace: Pace, graceMs: (name: string) => number): void {
    // An idle proxy has no sync to report. If it fails, its replica misses heartbeats, which ends the rest.
    const isDue = pace === 'active' || this.#clock.now() - this.#polledAt >= RESTING_MS;
    if (isDue) this.#polledAt = this.#clock.now();
    for (const [name, proxy] of this.#watchers) {
      if (isDue || proxy.state?.problem !== undefined) void proxy.poll(graceMs(name));
      const status = reachable.find((member) => member.name === name)?.status;
      const hasSource = status && reachable.some(({ address }) => follows(status, address));
      proxy.checkConnection(hasSource ? status.receiver : undefined);
    }
  }
}
