import { isOfShard, type DashboardEvent } from '../protocol.ts';
import { isAway, World } from './world.ts';

/**
 * Holds one `World` view model per shard. The model of shard 0 also contains the components that
 * all shards share.
 */
export class Shards {
  /** The shard that the diagram shows. */
  selected = 0;
  readonly #first = new World();
  readonly #all = [this.#first];

  apply(news: DashboardEvent): void {
    const count = news.kind === 'shards' ? news.count : (news.shard ?? 0) + 1;
    while (this.#all.length < count) this.#all.push(new World());
    this.#all[news.shard ?? 0]?.apply(news);
    if (news.kind !== 'hello') return;
    for (const world of this.#all.slice(1)) {
      world.apply({ ...news, faults: world.faults, hint: world.hint, log: [] });
    }
  }

  /** A read-only view that combines the shared components with the selected shard's database. */
  get view(): World {
    const first = this.#first;
    const own = this.#all[this.selected];
    if (own === undefined || this.#all.length === 1) return first;
    const view = Object.assign(new World(), first, { shards: this.#all, shard: this.selected });
    if (own === first) return view;
    const { epoch, primary, reason, backup, failover } = own;
    const shared = [...first.parts].filter(([name]) => !isOfShard(name));
    const [fault = null] = [own.fault, isOfShard(first.fault?.part ?? '') ? null : first.fault]
      .filter((one) => one !== null)
      .toSorted((a, b) => b.at - a.at);
    const parts = new Map([...shared, ...own.parts]);
    return Object.assign(view, { parts, epoch, primary, reason, backup, failover, fault });
  }
}

export type Health =
  | 'healthy'
  | 'degraded'
  | 'failing over'
  | 'no primary'
  | 'writes blocked'
  | 'starting'
  | 'unknown';

/**
 * Summarizes a shard's health for its tile in the dashboard.
 * @param shard one of {@link World.shards}
 */
export function healthOf(shard: World): Health {
  const parts = [...shard.parts.values()].filter(({ name }) => isOfShard(name));
  if (parts.length === 0) return 'unknown';
  if (shard.isFailingOver) return 'failing over';
  if (shard.whoIs('primary') === null) {
    if (parts.some((part) => part.name.startsWith('mysql') && isAway(part))) return 'no primary';
    // An epoch (promotion count) above 0 means that the shard once had a primary, so report an
    // outage. Without such an epoch, the operator is either down or has not elected the first
    // primary yet.
    if (shard.epoch !== null && shard.epoch > 0) return 'no primary';
    return parts.some(isAway) ? 'unknown' : 'starting';
  }
  if (parts.some(({ alert }) => alert === 'writes blocked')) return 'writes blocked';
  const isWhole = parts.every(
    ({ state, alert, problem }) => state === 'up' && (alert ?? problem) === undefined,
  );
  const isGuarded = shard.epoch !== null && (shard.backup?.problem ?? '') === '';
  return isWhole && isGuarded ? 'healthy' : 'degraded';
}

/** Whether a shard is known to be unavailable for writes. */
export const isDown = (shard: World): boolean =>
  ['failing over', 'no primary', 'writes blocked'].includes(healthOf(shard));
