/*
 * Time series in promtool's notation, one sample a minute for an hour. `0x9 1x50` is 0 until minute
 * 9, and 1 from minute 10. Operator `a` is active, and `b` is on standby.
 */

/** The series that differ from a healthy installation, and the alerts that they must cause. */
export interface Scenario {
  readonly name: string;
  /** The installation's settings. By default, backups are enabled. */
  readonly settings?: object;
  /** An empty value removes a series. */
  readonly series: Readonly<Record<string, string>>;
  /**
   * All alerts expected to fire at each time, as the name without the `Holdfast` prefix, followed
   * by labels.
   */
  readonly firing: Readonly<Record<string, readonly string[]>>;
}

const ZERO = '0x60';
const ONE = '1x60';
/** The following series change their value at minute 10. */
const RISES = '0x9 1x50';
const FALLS = '1x9 0x50';
const ENDS = '1x9 stale';
const COUNTS_SECONDS = '0x9 0+60x50';

const on = (instance: string, metric: string, more = ''): string =>
  `holdfast_operator_${metric}{instance="${instance}"${more}}`;
const both = (metric: string, values: string, more = ''): Scenario['series'] => ({
  [on('a', metric, more)]: values,
  [on('b', metric, more)]: values,
});
const MEMBER = ',member="mysql-1"';
const up = (job: string, instance: string): string =>
  `up{job="holdfast-${job}",instance="${instance}"}`;
const PRIMARY = ',member="mysql-0"';
const requests = (status: number, route = '/api/properties'): string =>
  `holdfast_http_request_seconds_count{instance="web-0",route="${route}",status="${status}"}`;
const redis = (instance: string): string => `holdfast_cache_redis_usable{instance="${instance}"}`;
const backup = (metric: string): string => `holdfast_backup_${metric}{instance="backup-0"}`;
const migration = (metric: string): string => `holdfast_migration_${metric}{instance="m"}`;

const OPERATORS = {
  [up('operator', 'a')]: ONE,
  [up('operator', 'b')]: ONE,
  [on('a', 'acting')]: ONE,
  [on('b', 'acting')]: ZERO,
  ...both('paused', ZERO),
  ...both('primary', ONE, PRIMARY),
  ...both('writes_blocked', ZERO),
  ...both('needs_administrator', ZERO),
  ...both('failovers_total', ZERO, ',situation="crashed"'),
  ...both('last_contact_seconds', ZERO, MEMBER),
  ...both('replication_stopped', ZERO, MEMBER),
  ...both('replication_lag_seconds', ZERO, MEMBER),
};
const OTHERS = {
  [up('gateway', 'gateway-0')]: ONE,
  [up('gateway', 'gateway-1')]: ONE,
  [up('web', 'web-0')]: ONE,
  [up('backup', 'backup-0')]: ONE,
  [requests(200)]: '0+6000x60',
  [redis('web-0')]: ONE,
  [redis('web-1')]: ONE,
  [backup('failing')]: ZERO,
  [backup('last_upload_age_seconds')]: '5x60',
  [backup('proven_copy_age_seconds')]: '80000+60x60',
};
export const HEALTHY: Scenario['series'] = { ...OPERATORS, ...OTHERS };

const without = (series: Scenario['series']): Scenario['series'] =>
  Object.fromEntries(Object.keys(series).map((name) => [name, '']));
const SILENT = { '12m': [], '15m': [], '20m': [], '60m': [] };
const DOWN = 'MemberDown member="mysql-1"';

export const SCENARIOS: readonly Scenario[] = [
  { name: 'a healthy installation is silent', series: {}, firing: SILENT },
  {
    name: 'components that are turned off cause no alert',
    settings: { databaseOnly: true, gateway: { replicas: 0 }, backup: { enabled: false } },
    series: without(OTHERS),
    firing: SILENT,
  },
  {
    name: 'a standby that is cut off from the members causes no alert',
    series: {
      [on('b', 'writes_blocked')]: RISES,
      [on('b', 'primary', PRIMARY)]: FALLS,
      [on('b', 'needs_administrator')]: RISES,
      [on('b', 'last_contact_seconds', MEMBER)]: COUNTS_SECONDS,
      [on('b', 'replication_stopped', MEMBER)]: RISES,
      [on('b', 'sync_proxy_bypassed', MEMBER)]: RISES,
      [on('b', 'replication_lag_seconds', MEMBER)]: COUNTS_SECONDS,
    },
    firing: SILENT,
  },
  {
    name: 'a standby that takes over reports lag in place of the former leader',
    series: {
      [on('a', 'acting')]: FALLS,
      [on('b', 'acting')]: RISES,
      [on('b', 'replication_lag_seconds', MEMBER)]: '0x9 90x50',
    },
    firing: { '14m': [], '15m': ['ReplicationLag member="mysql-1"'] },
  },
  {
    name: 'a bypassed sync proxy alerts despite a failed attempt to return to it, and resolves',
    series: both('sync_proxy_bypassed', '0x9 1x5 0 1x12 0x30', MEMBER),
    firing: { '19m': [], '23m': ['SyncProxyBypassed member="mysql-1"'], '33m': [] },
  },
  {
    name: 'a volume that is low on space alerts once, and resolves',
    series: both('volume_low', '0x9 1x19 0x30', MEMBER),
    firing: { '14m': [], '15m': ['VolumeLow member="mysql-1"'], '31m': [] },
  },
  {
    name: 'a replica that differed alerts for half an hour',
    series: both('data_differences_total', RISES),
    firing: { '9m': [], '10m': ['DataDiffered'], '35m': ['DataDiffered'], '41m': [] },
  },
  {
    name: 'a week without a complete comparison alerts, until one finishes',
    series: both('data_verified_age_seconds', '604260+60x19 0+60x30'),
    firing: { '14m': [], '15m': ['DataNotVerified'], '21m': [] },
  },
  {
    name: 'a large table without a key alerts once, until it has one',
    series: both('keyless_table_rows', '50000x29 stale', ',table="visit",statement="ALTER"'),
    firing: { '14m': [], '15m': ['TableWithoutKey table="visit" statement="ALTER"'], '31m': [] },
  },
  {
    name: 'a certificate alerts once from its warning period, also after its expiry, until its renewal',
    series: {
      ...both('expiry_seconds', '1170-60x29 9000x30', ',kind="certificate",name="mysql"'),
      ...both('expiry_warning_seconds', '600x60', ',kind="certificate",name="mysql"'),
    },
    firing: {
      '14m': [],
      '15m': ['CredentialExpiring kind="certificate" name="mysql"'],
      '29m': ['CredentialExpiring kind="certificate" name="mysql"'],
      '31m': [],
    },
  },
  {
    name: 'blocked writes alert once after a minute, and resolve',
    series: {
      ...both('writes_blocked', '0x9 1x4 0x45'),
      ...both('blockers', '0x9 1x4 0x45', `${PRIMARY},kind="metadata-lock"`),
    },
    firing: { '10m': [], '11m': ['WritesUnavailable'], '15m': [] },
  },
  {
    name: 'a row lock on the primary is a warning, not an outage',
    series: {
      ...both('writes_blocked', RISES),
      ...both('blockers', RISES, `${PRIMARY},kind="row-lock"`),
      ...both('blockers', RISES, `${MEMBER},kind="row-lock"`),
    },
    firing: { '14m': [], '15m': ['RowLockHeld member="mysql-0"'] },
  },
  {
    name: 'a failover that is refused again and again after fencing needs an administrator',
    series: { [on('a', 'refusals_total', ',situation="failover"')]: '0x9 12+12x50' },
    firing: { '12m': [], '13m': ['AdministratorNeeded'] },
  },
  {
    name: 'a failover that succeeds after a few refusals needs no administrator',
    series: { [on('a', 'refusals_total', ',situation="failover"')]: '0x9 3x50' },
    firing: { ...SILENT, '13m': [] },
  },
  {
    name: 'a lost quorum alerts although no operator is active',
    series: {
      [on('a', 'acting')]: FALLS,
      ...both('primary', FALLS, PRIMARY),
      ...both('writes_blocked', RISES),
      ...both('needs_administrator', RISES),
      ...both('last_contact_seconds', COUNTS_SECONDS, MEMBER),
    },
    firing: {
      '12m': ['WritesUnavailable'],
      '13m': ['WritesUnavailable', 'AdministratorNeeded', 'OperatorInactive'],
      '16m': ['WritesUnavailable', 'AdministratorNeeded', 'OperatorInactive', DOWN],
    },
  },
  {
    name: 'an installation that is not scraped at all alerts',
    settings: { databaseOnly: true },
    series: without(HEALTHY),
    firing: { '3m': ['OperatorInactive', 'EndpointDown job="holdfast-gateway"'] },
  },
  {
    name: 'a pause alerts after half an hour',
    series: both('paused', RISES),
    firing: { '39m': [], '40m': ['OperatorPaused'] },
  },
  {
    name: 'a failover alerts at once, and for ten minutes',
    series: { [on('b', 'failovers_total', ',situation="crashed"')]: RISES },
    firing: {
      '9m': [],
      '10m': ['Failover situation="crashed"'],
      '18m': ['Failover situation="crashed"'],
      '20m': [],
    },
  },
  {
    name: "a rollout's primary change and a restarted operator are no failover",
    series: {
      [on('a', 'failovers_total', ',situation="leaving"')]: RISES,
      [on('a', 'failovers_total', ',situation="crashed"')]: FALLS,
    },
    firing: SILENT,
  },
  {
    name: 'a member that is down does not also alert for its last lag',
    series: {
      ...both('last_contact_seconds', COUNTS_SECONDS, MEMBER),
      ...both('replication_lag_seconds', '0x9 90x50', MEMBER),
    },
    firing: { '15m': [], '16m': [DOWN], '60m': [DOWN] },
  },
  {
    name: 'stopped replication does not also alert for lag',
    series: {
      ...both('replication_stopped', RISES, MEMBER),
      ...both('replication_lag_seconds', COUNTS_SECONDS, MEMBER),
    },
    firing: { '19m': [], '20m': ['ReplicationStopped member="mysql-1"'] },
  },
  {
    name: 'one gateway that is down is a warning only',
    series: { [up('gateway', 'gateway-0')]: FALLS },
    firing: { '14m': [], '16m': ['InstanceDown job="holdfast-gateway" instance="gateway-0"'] },
  },
  {
    name: 'a crash loop alerts although some scrapes succeed',
    series: { [up('gateway', 'gateway-0')]: `1x9 ${'0 0 0 1 '.repeat(10)}` },
    firing: { '20m': ['InstanceDown job="holdfast-gateway" instance="gateway-0"'] },
  },
  {
    name: 'a pod that is deleted after a slow shutdown causes no alert',
    series: { [up('gateway', 'gateway-0')]: '1x9 0x4 stale' },
    firing: { ...SILENT, '16m': [] },
  },
  {
    name: 'endpoints alert when their pods are gone',
    series: {
      [up('gateway', 'gateway-0')]: ENDS,
      [up('gateway', 'gateway-1')]: ENDS,
      [up('web', 'web-0')]: ENDS,
    },
    firing: {
      '11m': [],
      '12m': ['EndpointDown job="holdfast-gateway"', 'EndpointDown job="holdfast-web"'],
    },
  },
  {
    name: 'lasting server errors alert',
    series: { [requests(503)]: '0x9 600+600x50' },
    firing: { '15m': [], '16m': ['ApiErrors'] },
  },
  {
    name: 'health checks do not hide the errors of a quiet API',
    series: {
      [requests(200)]: ZERO,
      [requests(200, '/readyz')]: '0+600x60',
      [requests(503)]: '0x9 1+1x50',
    },
    firing: { '16m': ['ApiErrors'] },
  },
  {
    name: 'a process that fails its startup probe causes no API errors',
    series: { [requests(503, '/startupz')]: '0+600x60' },
    firing: SILENT,
  },
  {
    name: 'client errors and one burst of server errors do not alert',
    series: { [requests(503)]: '0x9 3000x50', [requests(404)]: '0+6000x60' },
    firing: { ...SILENT, '14m': [], '16m': [] },
  },
  {
    name: 'one API process without Redis alerts',
    series: { [redis('web-1')]: FALLS },
    firing: { '14m': [], '15m': ['CacheUnavailable'] },
  },
  {
    name: 'a reader alerts when it stops replicating, but not for its delay',
    settings: { readers: { replicas: 1, delaySeconds: 3600 } },
    series: {
      'holdfast_reader_serving{instance="reader-0"}': ONE,
      'holdfast_reader_lag_seconds{instance="reader-0"}': '3600x9 stale',
    },
    firing: { '24m': [], '25m': ['ReaderBehind instance="reader-0"'] },
  },
  {
    name: 'a standby site that lags alerts',
    series: { 'holdfast_operator_site_lag_seconds{role="standby"}': '0x9 120x30' },
    firing: { '14m': [], '15m': ['StandbyBehind'] },
  },
  {
    name: 'failing backups alert',
    series: { [backup('failing')]: RISES },
    firing: { '19m': [], '20m': ['BackupFailing'] },
  },
  {
    name: 'a backup volume that is nearly full alerts',
    series: { 'holdfast_backup_volume_low{instance="backup-0",volume="work"}': RISES },
    firing: { '14m': [], '15m': ['BackupVolumeLow volume="work"'] },
  },
  {
    name: 'uploads that stall without an error alert',
    series: { [backup('last_upload_age_seconds')]: COUNTS_SECONDS },
    firing: { '25m': [], '26m': ['BackupFailing'] },
  },
  {
    name: 'a long upload interval is no stall',
    settings: { backup: { repository: 's3:https://store.example/backups', uploadSeconds: 3600 } },
    series: { [backup('last_upload_age_seconds')]: '0+60x60' },
    firing: SILENT,
  },
  {
    name: 'a backup pod that never starts alerts',
    series: Object.fromEntries(
      Object.keys(OTHERS).flatMap((name) => (name.includes('backup') ? [[name, '']] : [])),
    ),
    firing: { '9m': [], '10m': ['BackupFailing'], '30m': ['BackupFailing', 'BackupOverdue'] },
  },
  {
    name: 'a full backup that is two days old alerts',
    series: { [backup('proven_copy_age_seconds')]: '172200+60x60' },
    firing: { '39m': [], '40m': ['BackupOverdue'] },
  },
  {
    name: 'a broken follower alerts, and not also as stalled',
    series: { [migration('broken')]: RISES, [migration('lag_seconds')]: COUNTS_SECONDS },
    firing: { '10m': [], '11m': ['MigrationBroken'], '60m': ['MigrationBroken'] },
  },
  {
    name: 'a follower that keeps failing alerts despite a moment without an error',
    series: { [migration('waiting')]: '0x9 1x5 0 1x43' },
    firing: { '20m': [], '22m': ['MigrationStalled'] },
  },
  {
    name: 'a lagging follower alerts',
    series: { [migration('lag_seconds')]: COUNTS_SECONDS },
    firing: { '25m': [], '26m': ['MigrationStalled'] },
  },
  {
    name: 'a copy alerts only when it makes no progress',
    series: { [migration('copied_bytes')]: '0+100x9 1000x50' },
    firing: { '49m': [], '50m': ['MigrationStalled'] },
  },
];
