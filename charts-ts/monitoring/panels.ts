import { jobOf, NO_PROBES, ofActiveOperator, selector, writablePrimary } from './targets.ts';

/*
 * The panels and queries of the Grafana dashboard. grafana.ts converts them to Grafana's JSON
 * model.
 */

/** A panel with its queries. */
export interface Panel {
  readonly title: string;
  /** One of Grafana's units; default: a plain number. */
  readonly unit?: 's' | 'reqps' | 'decbytes';
  /** PromQL queries, keyed by legend format. */
  readonly queries: Readonly<Record<string, string>>;
  /** Makes this a stat panel, which shows the current value instead of a graph. */
  readonly stat?: {
    /** The labels to show for the values 0 and 1. */
    readonly words?: readonly [string, string];
    /** Values at or above this threshold are green, and lower values are red. */
    readonly goodFrom?: number;
    /** Shows the legend in place of the value. */
    readonly showsName?: true;
  };
}

const NAMESPACE = '$namespace';
const OWN = selector(NAMESPACE);
const JOBS = selector(NAMESPACE, `job=~"${jobOf('.+')}"`);

const active = (metric: string): string =>
  `max by (member) (${ofActiveOperator(`holdfast_operator_${metric}`, NAMESPACE)})`;
const rate = (metric: string, ...more: readonly string[]): string =>
  `rate(holdfast_${metric}${selector(NAMESPACE, ...more)}[$__rate_interval])`;
const recent = (metric: string): string => `increase(holdfast_${metric}${OWN}[5m])`;
const latency = (quantile: number): string =>
  `histogram_quantile(${quantile}, sum by (le) (${rate('http_request_seconds_bucket', NO_PROBES)}))`;

const OVERVIEW: readonly Panel[] = [
  {
    title: 'Writes',
    queries: {
      writes: `max(${writablePrimary(NAMESPACE)}) or 1 - min(holdfast_operator_writes_blocked${OWN})`,
    },
    stat: { words: ['unavailable', 'available'], goodFrom: 1 },
  },
  {
    title: 'Primary',
    queries: { '{{member}}': `${active('primary')} == 1` },
    stat: { showsName: true },
  },
  {
    title: 'Reachable members',
    queries: {
      members: `sum(min by (member) (holdfast_operator_last_contact_seconds${OWN}) < bool 10)`,
    },
    stat: { goodFrom: 3 },
  },
  {
    title: 'Automatic failover',
    queries: {
      failover: `max(holdfast_operator_acting${OWN} * (1 - holdfast_operator_paused${OWN})) or vector(0)`,
    },
    stat: { words: ['off', 'on'], goodFrom: 1 },
  },
];

const CLUSTER: readonly Panel[] = [
  {
    title: 'Replication lag',
    unit: 's',
    queries: {
      '{{member}}': active('replication_lag_seconds'),
      'expected failover time': active('expected_failover_seconds'),
    },
  },
  {
    title: 'Time since a member last responded',
    unit: 's',
    queries: { '{{member}}': `min by (member) (holdfast_operator_last_contact_seconds${OWN})` },
  },
  {
    title: 'Primary changes in 5 minutes',
    queries: {
      'failover: {{situation}}': `sum by (situation) (${recent('operator_failovers_total')}) > 0`,
      switchover: `sum(${recent('operator_switchovers_total')})`,
    },
  },
  {
    title: 'Member problems',
    queries: {
      '{{member}} does not replicate': `${active('replication_stopped')} > 0`,
      'members with errant transactions': `sum(${active('errant')})`,
      '{{member}}: {{kind}}': `max by (member, kind) (holdfast_operator_blockers${OWN}) > 0`,
    },
  },
  {
    title: 'Relay log sync latency',
    unit: 's',
    queries: { '{{member}}': active('sync_latency_seconds') },
  },
  { title: 'Transactions per sync', queries: { '{{member}}': active('sync_group_size') } },
  { title: 'Bypassed sync proxies', queries: { '{{member}}': active('sync_proxy_bypassed') } },
  { title: 'Running instances', queries: { '{{job}}': `sum by (job) (up${JOBS})` } },
  {
    title: 'Firing alerts',
    queries: {
      '{{alertname}}': `count by (alertname) (ALERTS${selector(NAMESPACE, 'alertname=~"Holdfast.+"', 'alertstate="firing"')})`,
    },
  },
];

const GATEWAY: readonly Panel[] = [
  { title: 'Connections', queries: { '{{instance}}': `holdfast_gateway_connections${OWN}` } },
  {
    title: 'Sessions delayed by flow control',
    queries: { 'shard {{shard}}': `sum by (shard) (holdfast_gateway_throttled_sessions${OWN})` },
  },
  {
    title: 'Sessions that lost their member in 5 minutes',
    queries: { '{{outcome}}': `sum by (outcome) (${recent('gateway_recoveries_total')})` },
  },
  {
    title: 'Held statements and refused logins in 5 minutes',
    queries: {
      'held statements': `sum(${recent('gateway_held_statements_total')})`,
      'refused logins': `sum(${recent('gateway_refused_logins_total')})`,
    },
  },
];

const API: readonly Panel[] = [
  {
    title: 'Requests by status',
    unit: 'reqps',
    queries: { '{{status}}': `sum by (status) (${rate('http_request_seconds_count', NO_PROBES)})` },
  },
  { title: 'Latency', unit: 's', queries: { p50: latency(0.5), p99: latency(0.99) } },
  {
    title: 'Response cache',
    unit: 'reqps',
    queries: {
      'hit: {{where}}': `sum by (where) (${rate('cache_hits_total')})`,
      'miss: {{source}}': `sum by (source) (${rate('cache_fills_total')})`,
    },
  },
];

const BACKUP: readonly Panel[] = [
  {
    title: 'Backups',
    queries: { backups: `1 - max(holdfast_backup_failing${OWN})` },
    stat: { words: ['failing', 'working'], goodFrom: 1 },
  },
  {
    title: 'Time since the last binary log upload',
    unit: 's',
    queries: { age: `max(holdfast_backup_last_upload_age_seconds${OWN})` },
  },
  {
    title: 'Time since a full backup was verified',
    unit: 's',
    queries: { age: `max(holdfast_backup_proven_copy_age_seconds${OWN})` },
  },
];

const migration = (metric: string): string => `max(holdfast_migration_${metric}${OWN})`;

const MIGRATION: readonly Panel[] = [
  {
    title: 'Migration state',
    queries: {
      '{{phase}}': `max by (phase) (holdfast_migration_phase${OWN})`,
      waiting: migration('waiting'),
      broken: migration('broken'),
    },
  },
  {
    title: 'Copy progress',
    unit: 'decbytes',
    queries: { copied: migration('copied_bytes'), estimate: migration('estimated_bytes') },
  },
  { title: 'Follower lag', unit: 's', queries: { lag: migration('lag_seconds') } },
];

const ALL_SHARDS = `namespace=~"${NAMESPACE}(-shard-[0-9]+)?"`;
const ofShards = (metric: string, more = ''): string => `holdfast_${metric}{${ALL_SHARDS}${more}}`;
const ACTING = `${ofShards('operator_acting')} == 1`;

/** Panels that compare the shards of an installation, identified by their `namespace` label. */
export const SHARDS: readonly Panel[] = [
  {
    title: 'Writes are available',
    queries: {
      '{{namespace}}':
        `max by (namespace) (${ofShards('operator_primary')} == 1 unless on (namespace, instance, member) ` +
        `${ofShards('operator_blockers', ', kind!="row-lock"')} > 0) ` +
        `or 1 - min by (namespace) (${ofShards('operator_writes_blocked')})`,
    },
  },
  {
    title: 'Reachable members',
    queries: {
      '{{namespace}}': `sum by (namespace) (min by (namespace, member) (${ofShards('operator_last_contact_seconds')}) < bool 10)`,
    },
  },
  {
    title: 'Highest replication lag',
    unit: 's',
    queries: {
      '{{namespace}}': `max by (namespace) (${ofShards('operator_replication_lag_seconds')} and on (namespace, instance) ${ACTING})`,
    },
  },
  {
    title: 'API writes',
    unit: 'reqps',
    queries: { 'shard {{shard}}': `sum by (shard) (${rate('writes_per_transaction_sum')})` },
  },
  {
    title: 'Time since the last binary log upload',
    unit: 's',
    queries: {
      '{{namespace}}': `max by (namespace) (${ofShards('backup_last_upload_age_seconds')})`,
    },
  },
  {
    title: 'Firing alerts',
    queries: {
      '{{namespace}}: {{alertname}}': `count by (namespace, alertname) (ALERTS{${ALL_SHARDS}, alertname=~"Holdfast.+", alertstate="firing"})`,
    },
  },
];

/** All panels, by the title of their row. */
export const ROWS: Readonly<Record<string, readonly Panel[]>> = {
  Overview: OVERVIEW,
  Cluster: CLUSTER,
  Gateway: GATEWAY,
  API,
  Backups: BACKUP,
  Migration: MIGRATION,
};
