import type { Named } from '../../../drills/command.ts';
import { RECEIVED_SCENARIOS } from '../../../drills/received-scenarios.ts';
import type { Scenario } from '../../../drills/scenario.ts';
import { SCENARIOS } from '../../../drills/scenarios.ts';
import type { Level } from '../levels.ts';

/*
 * The drills that have a row. Together with covered.ts, they cover each pair of the factors in
 * factors.ts. A row is named PLACE/KIND/[received/]DRILL:
 *
 * - drill: once, without time limits
 * - production: the same, under production conditions
 * - timed: five times, with all of its time limits
 * - benchmark: with its limit on the write gap, relative to a baseline
 */
const SELECTION: Readonly<Record<Level, Readonly<Record<string, string>>>> = {
  1: {
    'local/timed': 'mysql-primary-kill gateway-fleet',
    'local/benchmark':
      'mysql-primary-switchover mysql-primary-freeze mysql-primary-isolated disk-hung',
    'local/drill': `mysql-primary-term mysql-primary-twice errant-crashed errant-thawed
      replicas-wiped-primary-killed replica-lagging replica-backlog operator-paused
      operator-killed-midway sync-proxy-kill sync-proxy-freeze all-kill all-kill-staggered sysbench
      power-cut-primary power-cut-replica power-cut power-cut-rotating power-cut-catching-up
      power-cut-caught-up acknowledgements-lost two-faults gateway-drivers`,
    'local/drill/received': `mysql-primary-kill mysql-replica-kill mysql-primary-term errant-thawed
      replica-diverged replica-lagging long-transaction two-operators
      power-cut-primary power-cut-replica power-cut-all disk-full`,
    'cluster/benchmark': 'long-transaction node-pause node-cut',
    'cluster/drill': `pod-force-delete-mysql-primary operator-and-primary-together
      node-kill-with-leader node-pause-with-leader replicas-wiped all-pods all-nodes gateway-fleet`,
  },
  2: {
    'local/timed':
      'gateway-lost virtual-ip-kill virtual-ip-cut virtual-ip-pause virtual-ip-freeze-nginx',
    'local/production': `mysql-primary-switchover mysql-primary-freeze gateway-fleet gateway-lost
      replica-wiped disk-full`,
    'local/production/received': 'acknowledgements-lost',
    'local/drill': `koa-kill koa-freeze nginx-freeze redis-master-kill redis-master-freeze
      redis-all-kill redis-double-kill redis-sharded-kill sentinel-majority-kill connection-storm
      koa-cut-off-mysql koa-cut-off-edge redis-split operator-cut-off-primary network-slow
      clock-behind gateway-django gateway-wordpress cpu-shortage-kill
      virtual-ip-preempt virtual-ip-saturated`,
    'local/drill/received': 'replica-cut-off operator-cut-off clock-ahead',
    'cluster/drill': `pod-delete-mysql-replica pod-delete-sentinel pod-delete-web pod-delete-edge
      pod-delete-operator-leader container-kill-redis-master primary-deleted-five-times api-away
      drain-each-node rollout-each-workload gateway-lost cpu-shortage-kill
      virtual-ip-cut virtual-ip-rollout`,
  },
  3: { 'cluster/drill': 'scale-web scale-web-to-eight scale-redis scale-edge' },
};

/** One way to run a drill. */
export interface Variant {
  readonly name: string;
  readonly place: 'local' | 'cluster';
  readonly kind: 'drill' | 'production' | 'timed' | 'benchmark';
  readonly isReceived: boolean;
  readonly drill: string;
}

export function variantOf(name: string): Variant {
  const [, place, kind, received, drill] =
    /^(local|cluster)\/(drill|production|timed|benchmark)\/(received\/)?([\w-]+)$/.exec(name) ?? [];
  if (drill === undefined)
    throw new Error(`Cannot parse the row ${name}. Name it PLACE/KIND/[received/]DRILL.`);
  return { name, place, kind, isReceived: received !== undefined, drill } as Variant;
}

export function scenarioOf<T extends Named>({ name, drill }: Variant, all: readonly T[]): T {
  const scenario = all.find((one) => one.name === drill);
  if (scenario === undefined)
    throw new Error(`The row ${name} names no drill. Run npx holdfast drill for the list.`);
  return scenario;
}

export const localScenarioOf = (variant: Variant): Scenario =>
  scenarioOf(variant, variant.isReceived ? RECEIVED_SCENARIOS : SCENARIOS);

export const DRILLS: readonly (Variant & { readonly level: Level })[] = (
  [1, 2, 3] as const
).flatMap((level) =>
  Object.entries(SELECTION[level]).flatMap(([prefix, drills]) =>
    drills.split(/\s+/).map((drill) => ({ ...variantOf(`${prefix}/${drill}`), level })),
  ),
);
