import type { Settings } from '../../common/config/settings.ts';
import {
  type Component,
  jobOf,
  NO_PROBES,
  ofActiveOperator,
  selector,
  writablePrimary,
} from './targets.ts';

/*
 * All Prometheus alerts. Each has a section in docs/guides/monitoring.md.
 *
 * The outage alerts cannot rely on the active operator, because no operator is active without a
 * quorum of members. These alerts take `min` over all operators instead. They therefore fire only
 * when every operator reports the outage, and not when just a standby is partitioned.
 */

const WEEK_SECONDS = 7 * 24 * 3600;

/** An alert of one installation. */
export interface Alert {
  readonly name: string;
  /** `critical`: clients are affected, or an outage would not end by itself. */
  readonly severity: 'critical' | 'warning';
  readonly expr: string;
  /** How long the expression must be true before the alert fires, in seconds. */
  readonly forSeconds: number;
  /** The alert's summary, as a Prometheus template. */
  readonly summary: string;
}

/** The inputs from which the alert expressions are built. */
export interface Scope {
  readonly settings: Settings;
  /** The `namespace` label of the installation's targets. */
  readonly namespace: string;
  readonly components: readonly Component[];
  /**
   * Converts minutes to seconds. All alert durations use this function, so that drills can shorten
   * the durations.
   */
  readonly minutes: (count: number) => number;
}

function operatorAlerts({ namespace, minutes }: Scope): readonly Alert[] {
  const own = selector(namespace);
  const rowLocks = `holdfast_operator_blockers${selector(namespace, 'kind="row-lock"')}`;
  // Alert on the counter of refused failovers as well. The needs_administrator gauge is not set if
  // the operator refuses a failover only after fencing the replicas. The operator retries such a
  // failover every few seconds, so this counter keeps rising.
  const refusals = `holdfast_operator_refusals_total${selector(namespace, 'situation="failover"')}`;
  return [
    {
      name: 'HoldfastWritesUnavailable',
      severity: 'critical',
      expr: `min(holdfast_operator_writes_blocked${own}) == 1 unless on () (${writablePrimary(namespace)})`,
      forSeconds: minutes(1),
      summary: 'MySQL has no writable primary, or writes on it are blocked.',
    },
    {
      name: 'HoldfastRowLockHeld',
      severity: 'warning',
      expr: `max by (member) (${rowLocks} and on (instance, member) holdfast_operator_primary${own} == 1) > 0`,
      forSeconds: minutes(5),
      summary: 'Writes on {{ $labels.member }} wait for the row locks of an open transaction.',
    },
    {
      name: 'HoldfastAdministratorNeeded',
      severity: 'critical',
      expr:
        `min(holdfast_operator_needs_administrator${own}) == 1 or ` +
        `sum(increase(${refusals}[${minutes(2)}s])) > 0`,
      forSeconds: minutes(3),
      summary: 'The operator cannot recover the cluster without an administrator.',
    },
    {
      name: 'HoldfastOperatorInactive',
      severity: 'critical',
      expr: `absent(holdfast_operator_acting${own} == 1)`,
      forSeconds: minutes(3),
      summary: 'No operator is active, so there is no automatic failover.',
    },
    {
      name: 'HoldfastOperatorPaused',
      severity: 'warning',
      expr: `max(holdfast_operator_paused${own}) == 1`,
      forSeconds: minutes(30),
      summary: 'The operator was left paused, so there is no automatic failover.',
    },
  ];
}

function memberAlerts({ namespace, minutes }: Scope): readonly Alert[] {
  const own = selector(namespace);
  const contact = `min by (member) (holdfast_operator_last_contact_seconds${own})`;
  const active = (metric: string): string =>
    `max by (member) (${ofActiveOperator(metric, namespace)})`;
  const stopped = `${active('holdfast_operator_replication_stopped')} == 1`;
  // Excludes `leaving`, the planned primary change before a pod is deleted.
  const failovers = `holdfast_operator_failovers_total${selector(namespace, 'situation!="leaving"')}`;
  return [
    {
      name: 'HoldfastFailover',
      severity: 'warning',
      expr: `sum by (situation) (increase(${failovers}[${minutes(10)}s])) > 0`,
      forSeconds: 0,
      summary: 'A failover replaced the primary. Cause: {{ $labels.situation }}.',
    },
    {
      name: 'HoldfastMemberDown',
      severity: 'warning',
      expr: `${contact} > ${minutes(1)}`,
      forSeconds: minutes(4),
      summary: '{{ $labels.member }} does not respond. Losing another member stops writes.',
    },
    {
      name: 'HoldfastReplicationStopped',
      severity: 'warning',
      expr: stopped,
      forSeconds: minutes(10),
      summary: '{{ $labels.member }} responds, but does not replicate from the primary.',
    },
    {
      name: 'HoldfastReplicationLag',
      severity: 'warning',
      // Excludes members that are down or not replicating, because those have their own alerts.
      expr:
        `${active('holdfast_operator_replication_lag_seconds')} > ${minutes(1)} ` +
        `unless (${stopped} or ${contact} > ${minutes(1)})`,
      forSeconds: minutes(5),
      summary: '{{ $labels.member }} has a replication lag of {{ $value | humanizeDuration }}.',
    },
    {
      name: 'HoldfastDataDiffered',
      severity: 'warning',
      // Uses the counter, because the repair can take less time than a scrape interval.
      expr: `sum(increase(holdfast_operator_data_differences_total${selector(namespace)}[${minutes(30)}s])) > 0`,
      forSeconds: 0,
      summary: "A replica's rows differed from the primary's within the last half hour.",
    },
    {
      name: 'HoldfastDataNotVerified',
      severity: 'warning',
      expr: `max(${ofActiveOperator('holdfast_operator_data_verified_age_seconds', namespace)}) > ${WEEK_SECONDS}`,
      forSeconds: minutes(5),
      summary: 'No comparison of all members has finished for {{ $value | humanizeDuration }}.',
    },
    {
      name: 'HoldfastTableWithoutKey',
      severity: 'warning',
      expr: `max by (table, statement) (${ofActiveOperator('holdfast_operator_keyless_table_rows', namespace)})`,
      // Waits 15 minutes, because a bulk load may add the primary key after inserting the rows.
      forSeconds: minutes(15),
      summary:
        'The large table {{ $labels.table }} has no primary key, which can cause replication lag. ' +
        'This SQL adds one. It blocks writes to the table while it runs, and afterward each ' +
        'insert there changes LAST_INSERT_ID(): {{ $labels.statement }}',
    },
  ];
}

function syncProxyAlert({ namespace, minutes }: Scope): Alert {
  const own = selector(namespace);
  // Uses an average, because each attempt to return to the proxy would reset the alert's timer.
  const bypassed = `avg_over_time(holdfast_operator_sync_proxy_bypassed${own}[${minutes(3)}s])`;
  return {
    name: 'HoldfastSyncProxyBypassed',
    severity: 'warning',
    expr: `max by (member) (${bypassed} and on (instance) holdfast_operator_acting${own} == 1) > 0.5`,
    forSeconds: minutes(10),
    summary: '{{ $labels.member }} cannot use its sync proxy, so it replicates slowly.',
  };
}

function expiryAlert({ namespace, minutes }: Scope): Alert {
  const own = selector(namespace);
  return {
    name: 'HoldfastCredentialExpiring',
    severity: 'warning',
    // Includes standby operators, because none is active once the members' certificate has expired.
    expr: `min by (kind, name) (holdfast_operator_expiry_seconds${own} < holdfast_operator_expiry_warning_seconds${own})`,
    forSeconds: minutes(5),
    summary: 'The {{ $labels.name }} {{ $labels.kind }} expires soon, or has expired.',
  };
}

const volumeAlert = ({ namespace, minutes }: Scope): Alert => ({
  name: 'HoldfastVolumeLow',
  severity: 'warning',
  expr: `max by (member) (holdfast_operator_volume_low${selector(namespace)}) == 1`,
  forSeconds: minutes(5),
  summary: 'The volume of {{ $labels.member }} is filling up. holdfast status shows what uses it.',
});

function processAlerts({ components, namespace, minutes }: Scope): readonly Alert[] {
  const jobs = components.map(jobOf);
  const endpoints = jobs.filter((job) => job === jobOf('gateway') || job === jobOf('web'));
  // Uses `absent` instead of `up == 0`, because pending or deleted pods are not scrape targets and
  // have no `up` series.
  const allDown = (job: string): string =>
    `label_replace(absent(up${selector(namespace, `job="${job}"`)} == 1), "job", "${job}", "", "")`;
  const up = `up${selector(namespace, `job=~"${jobs.join('|')}"`)}`;
  const endpointDown: Alert = {
    name: 'HoldfastEndpointDown',
    severity: 'critical',
    expr: endpoints.map(allDown).join(' or '),
    forSeconds: minutes(2),
    summary: 'All instances of {{ $labels.job }} are down, so its clients cannot connect.',
  };
  return [
    ...(endpoints.length === 0 ? [] : [endpointDown]),
    {
      name: 'HoldfastInstanceDown',
      severity: 'warning',
      // Uses an average instead of `up == 0`. A pod in a crash loop has some successful scrapes,
      // which would reset the alert's timer. The `and` drops deleted pods.
      expr: `max by (job, instance) (avg_over_time(${up}[${minutes(3)}s]) and ${up}) < 0.5`,
      forSeconds: minutes(4),
      summary: '{{ $labels.instance }} is down, keeps restarting, or cannot be scraped.',
    },
  ];
}

function apiAlerts({ namespace, minutes }: Scope): readonly Alert[] {
  const requests = (...more: readonly string[]): string =>
    `sum(rate(holdfast_http_request_seconds_count${selector(namespace, NO_PROBES, ...more)}[${minutes(5)}s]))`;
  return [
    {
      name: 'HoldfastApiErrors',
      severity: 'warning',
      expr: `${requests('status=~"5.."')} / ${requests()} > 0.01`,
      // This duration exceeds the window of `rate()`, so that a single burst of errors does not
      // fire the alert.
      forSeconds: minutes(6),
      summary: '{{ $value | humanizePercentage }} of API requests fail with a server error.',
    },
    {
      name: 'HoldfastCacheUnavailable',
      severity: 'warning',
      expr: `min(holdfast_cache_redis_usable${selector(namespace)}) == 0`,
      forSeconds: minutes(5),
      summary: 'An API process cannot use Redis, which adds load to MySQL.',
    },
  ];
}

/** The backup alerts. The first two also fire when the backup process is not running. */
function backupAlerts({ settings, namespace, minutes }: Scope): readonly Alert[] {
  const own = selector(namespace);
  const staleSeconds = settings.backup.uploadSeconds + minutes(5);
  return [
    {
      name: 'HoldfastBackupFailing',
      severity: 'warning',
      expr:
        `absent(holdfast_backup_failing${own} == 0 ` +
        `unless holdfast_backup_last_upload_age_seconds${own} > ${staleSeconds})`,
      forSeconds: minutes(10),
      summary: 'Backups fail, or binary logs are not being uploaded.',
    },
    {
      name: 'HoldfastBackupOverdue',
      severity: 'warning',
      expr: `absent(holdfast_backup_proven_copy_age_seconds${own} < ${minutes(48 * 60)})`,
      forSeconds: minutes(30),
      summary: 'No full backup was verified in the last two days.',
    },
    {
      name: 'HoldfastBackupVolumeLow',
      severity: 'warning',
      expr: `max by (volume) (holdfast_backup_volume_low${own}) == 1`,
      forSeconds: minutes(5),
      summary: 'The {{ $labels.volume }} volume of the backups is nearly full.',
    },
  ];
}

const standbyAlert = ({ namespace, minutes }: Scope): Alert => ({
  name: 'HoldfastStandbyBehind',
  severity: 'warning',
  expr: `min(holdfast_operator_site_lag_seconds${selector(namespace)}) > ${minutes(1)}`,
  forSeconds: minutes(5),
  summary: 'The standby site lags by over a minute, or the sites cannot reach each other.',
});

function readerAlert({ settings, namespace, minutes }: Scope): Alert {
  const metric = (name: string): string => `holdfast_reader_${name}${selector(namespace)}`;
  const isCurrent = `${metric('lag_seconds')} <= ${settings.readers.delaySeconds + minutes(15)}`;
  return {
    name: 'HoldfastReaderBehind',
    severity: 'warning',
    expr: `max by (instance) (${metric('serving')} unless on (instance) ${isCurrent})`,
    forSeconds: minutes(15),
    summary:
      '{{ $labels.instance }} does not replicate, or lags by over 15 minutes beyond its delay.',
  };
}

function migrationAlerts({ namespace, minutes }: Scope): readonly Alert[] {
  const metric = (name: string): string => `holdfast_migration_${name}${selector(namespace)}`;
  const broken = `max(${metric('broken')}) == 1`;
  const stalls = [
    // The `waiting` gauge drops to 0 briefly whenever the migration retries. With `== 1`, each drop
    // would reset the alert's `for` timer, so use an average.
    `avg_over_time(${metric('waiting')}[${minutes(3)}s]) > 0.5`,
    `${metric('lag_seconds')} > ${minutes(5)}`,
    `${metric('copied_bytes')} == ${metric('copied_bytes')} offset ${minutes(30)}s`,
  ];
  return [
    {
      name: 'HoldfastMigrationBroken',
      severity: 'warning',
      expr: broken,
      forSeconds: minutes(1),
      summary: 'The follower of a migration has stopped permanently.',
    },
    {
      name: 'HoldfastMigrationStalled',
      severity: 'warning',
      expr: `count(${stalls.join(' or ')}) unless ${broken}`,
      forSeconds: minutes(10),
      summary: 'The follower of a migration keeps failing, lags, or makes no progress.',
    },
  ];
}

/** All Prometheus alerts that apply to the components in `scope.components`. */
export function alertsFor(scope: Scope): readonly Alert[] {
  const { components } = scope;
  return [
    ...(components.includes('operator')
      ? [
          ...operatorAlerts(scope),
          ...memberAlerts(scope),
          syncProxyAlert(scope),
          expiryAlert(scope),
          volumeAlert(scope),
        ]
      : []),
    ...processAlerts(scope),
    ...(components.includes('operator') ? [standbyAlert(scope)] : []),
    ...(components.includes('reader') ? [readerAlert(scope)] : []),
    ...(components.includes('web') ? apiAlerts(scope) : []),
    ...(components.includes('backup') ? backupAlerts(scope) : []),
    ...(components.includes('maintenance') ? migrationAlerts(scope) : []),
  ];
}
