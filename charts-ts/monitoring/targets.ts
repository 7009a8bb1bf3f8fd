import type { Settings } from '../../common/config/settings.ts';
import { APP } from '../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../common/deployment/shard-names.ts';

/*
 * Every scrape configuration gives a target three labels, which the alerts and the dashboard rely
 * on: `namespace` names the installation, `job` the component, and `instance` the pod or process.
 * On both platforms, each additional shard has its own `namespace`.
 */

/** A workload that serves metrics. */
export type Component =
  | 'mysql'
  | 'operator'
  | 'gateway'
  | 'reader'
  | 'web'
  | 'backup'
  | 'maintenance';

/** The name of each component's metrics port in its pod. */
export const PORT_NAMES: Readonly<Record<Component, string>> = {
  mysql: 'metrics',
  operator: 'operator',
  gateway: 'metrics',
  reader: 'metrics',
  web: 'metrics',
  backup: 'backup',
  maintenance: 'metrics',
};

export const SCRAPE_SECONDS = 15;

/** The `job` label of a component's targets. */
export const jobOf = (component: string): string => `${APP}-${component}`;

/**
 * The shard number if the settings belong to an additional shard, otherwise undefined. See
 * ../shard-settings.ts.
 */
export function furtherShard({ namespace, databaseOnly, gateway }: Settings): number | undefined {
  const [, shard] = /-shard-([1-9]\d*)$/.exec(namespace) ?? [];
  return shard !== undefined && databaseOnly && gateway.replicas === 0 ? Number(shard) : undefined;
}

/**
 * The components that an installation runs. In a local stack, the supervisor serves the
 * `maintenance` metrics.
 */
export const componentsOf = (settings: Settings): readonly Component[] => [
  'operator',
  ...(settings.monitoring.mysqlExporter ? (['mysql'] as const) : []),
  ...(settings.gateway.replicas === 0 ? [] : (['gateway'] as const)),
  ...(settings.readers.replicas === 0 ? [] : (['reader'] as const)),
  ...(settings.databaseOnly ? [] : (['web'] as const)),
  ...(settings.backup.enabled ? (['backup'] as const) : []),
  ...(furtherShard(settings) === undefined ? (['maintenance'] as const) : []),
];

/** Whether each shard runs its own instance of the component. */
export const isPerShard = (component: Component): boolean =>
  component === 'mysql' || component === 'operator' || component === 'backup';

/**
 * The components that Prometheus scrapes in one shard, and the `namespace` label of their metrics.
 */
export interface ShardTargets {
  readonly shard: number;
  readonly namespace: string;
  readonly components: readonly Component[];
}

/** The targets of each shard. Those of shard 0 include the gateway and the API. */
export const shardsOf = (settings: Settings, namespace: string): readonly ShardTargets[] =>
  Array.from({ length: settings.mysql.shards }, (_, shard) => ({
    shard,
    namespace: shardNamespace(namespace, shard),
    components: componentsOf(settings).filter((one) => shard === 0 || isPerShard(one)),
  }));

/** The PromQL selector of an installation's series. @param more matchers, such as `job="x"` */
export const selector = (namespace: string, ...more: readonly string[]): string =>
  `{${[`namespace="${namespace}"`, ...more].join(', ')}}`;

/**
 * Restricts an operator metric to the active operator. A standby may be partitioned from the
 * members, and its values are then stale.
 */
export const ofActiveOperator = (metric: string, namespace: string): string =>
  `${metric}${selector(namespace)} and on (instance) holdfast_operator_acting${selector(namespace)} == 1`;

/**
 * A PromQL expression with one series for each operator that sees a writable primary. A primary
 * still counts as writable if only row locks are blocking writes.
 */
export const writablePrimary = (namespace: string): string =>
  `holdfast_operator_primary${selector(namespace)} == 1 unless on (instance, member) ` +
  `holdfast_operator_blockers${selector(namespace, 'kind!="row-lock"')} > 0`;

/**
 * A PromQL matcher that excludes health checks, which would outnumber real requests when traffic is
 * low.
 */
export const NO_PROBES = 'route!~"/(healthz|readyz|startupz)"';
