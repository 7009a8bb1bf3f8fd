import { hash } from 'node:crypto';
import { RECEIVED_TRACE_LEVEL, type Durability } from '../../mysql/durability.ts';
import { acknowledgments, CONFIGURATION_VARIABLE } from '../../mysql/members.ts';
import type { CertificateFiles } from '../../security/certificate.ts';
import type { PemFiles } from '../certificate.ts';
import { renderOptions, type UserOptions } from './options.ts';
import { performanceSchemaOptions } from './performance-schema.ts';
import { sizeOptions, type Resources } from './sizes.ts';

/** The slow query log. The process that supervises mysqld limits the file's size. */
export interface SlowLog {
  /** Absolute path. */
  readonly file: string;
  /** 0 disables the log. */
  readonly thresholdMs: number;
}

/** Settings that are the same on all members. */
export interface SharedSettings extends Resources {
  /** How many members the whole cluster has. */
  readonly members: number;
  /** Default: minimal. */
  readonly performanceSchema?: 'minimal' | 'full';
  /** Writes binlogs that change data capture clients can read. Default: false. */
  readonly binlogCompatibility?: boolean;
  /** Whether a replica acknowledges a write after syncing it or on receipt. Default: synced. */
  readonly durability?: Durability;
  readonly slowLog?: SlowLog;
  /** The user's own MySQL options, from the `mysql.config` setting. */
  readonly config?: UserOptions;
  /** Enables TLS for clients that request it. If omitted, TLS is disabled. */
  readonly tls?: CertificateFiles;
}

/** All settings of one member. */
export interface MemberSettings extends SharedSettings {
  /** The lines with the options of a restored backup, which `config` overrides. */
  readonly restoredOptions?: string;
  readonly port: number;
  readonly adminPort: number;
  /** Unique among the members; 1 to 4294967295. */
  readonly serverId: number;
  /** The host at which replicas and the operator reach this member. */
  readonly host: string;
}

/**
 * The semisynchronous replication timeout: ten years, so that replication never falls back to
 * asynchronous. MySQL's maximum for this timeout is not used, because it would overflow the clock.
 */
export const SEMI_SYNC_TIMEOUT_MS = 315_360_000_000;

const DURABLE = `
# An acknowledged commit is on disk here, and in the relay logs of wait_for_replica_count replicas.
gtid_mode = ON
enforce_gtid_consistency = ON
log_bin = binlog
relay_log = relay
log_replica_updates = ON
# An old primary that lost its data must get back the writes that it took itself.
replicate_same_server_id = ON
sync_binlog = 1
innodb_flush_log_at_trx_commit = 1
# ON would delete transactions at each restart that were acknowledged and are not applied yet.
relay_log_recovery = OFF
replica_preserve_commit_order = ON
rpl_semi_sync_source_timeout = ${SEMI_SYNC_TIMEOUT_MS}
rpl_semi_sync_source_wait_no_replica = ON
rpl_semi_sync_source_wait_point = AFTER_SYNC
# ON only on the primary. On a replica the applier would wait for acknowledgements, too.
rpl_semi_sync_source_enabled = OFF
rpl_semi_sync_replica_enabled = ON`;

const RECEIVED = `
# Tells the operator to raise sync_relay_log once this member has caught up as a replica.
rpl_semi_sync_source_trace_level = ${RECEIVED_TRACE_LEVEL}`;

const COMPATIBLE = `
# Change data capture clients take column names, signedness and character sets from the log.
binlog_row_metadata = FULL`;

const REPLICABLE = `
# CLONE copies only InnoDB tables, and only InnoDB commits atomically with the binary log.
disabled_storage_engines = MyISAM,MRG_MYISAM,MEMORY,CSV,ARCHIVE,BLACKHOLE,FEDERATED
# With the SQL layer's foreign keys, a REPLACE cascades on the replicas but not on the primary
# (9.7.4). MySQL 8.4 has only InnoDB's, and lacks the option.
loose_innodb_native_foreign_keys = ON
# Lets root write to every schema except those with the accounts and the epoch row.
partial_revokes = ON`;

const CLOSED = `
# A member starts without clients and replication, until the operator has compared its data.
super_read_only = ON
offline_mode = ON
skip_replica_start = ON
skip_name_resolve = ON
host_cache_size = 0
max_connect_errors = 4294967295
event_scheduler = OFF
secure_file_priv = NULL
mysqlx = OFF
auto_generate_certs = OFF`;

const PLAIN = `
# Passwords are encrypted also without TLS (caching_sha2_password with an RSA key).
tls_version =
admin_tls_version =`;

const served = ({ certificate, key }: PemFiles): string => `
ssl_cert = ${certificate}
ssl_key = ${key}`;

/** The TLS options, which also apply to the admin port. */
const encrypted = (files: CertificateFiles): string => `
ssl_ca = ${files.ca}${served(files)}
# For a CLONE from another member.
clone_ssl_ca = ${files.ca}`;

const SERVICE = `
character_set_server = utf8mb4
collation_server = utf8mb4_0900_ai_ci
default_time_zone = +00:00
log_timestamps = UTC
log_error_verbosity = 2
# Warnings about missing TLS, about a data folder that others can read, and about
# replicate_same_server_id, which could do harm without GTIDs only.
log_error_suppression_list = MY-010069,MY-013595,MY-011810,MY-010190
# Lets an account without SUPER create procedures.
log_bin_trust_function_creators = ON
binlog_expire_logs_seconds = 259200
# A replica without its sync proxy syncs after each event, which by default has only 8 KiB of rows.
binlog_row_event_max_size = 128K
replica_net_timeout = 10
# A restarted member reloads its whole buffer pool, because it may be the next primary.
innodb_buffer_pool_dump_pct = 100
# MiB/s. A re-seed must leave its donor enough of the disk to commit or acknowledge.
loose_clone_max_data_bandwidth = 100
# The applier retries after each lock wait timeout. After the default of 10 retries it would stop,
# and a replica with one forgotten locking read would be re-seeded.
replica_transaction_retries = 1000000`;

/**
 * Renders the slow query log options. The path is set even if the log is off, since `SET GLOBAL`
 * can enable it later.
 */
const slowLogOptions = ({ file, thresholdMs }: SlowLog): string =>
  renderOptions({
    slow_query_log_file: file,
    ...(thresholdMs > 0 && { slow_query_log: 'ON', long_query_time: thresholdMs / 1000 }),
  });

const FIXED_RESOURCES = `
# All servers on a machine share fs.aio-max-nr, and mysqld does not start once that is exhausted.
innodb_use_native_aio = OFF
# Only MyISAM, which is disabled, uses this buffer.
key_buffer_size = 1M`;

const serverOptions = ({
  members,
  performanceSchema = 'minimal',
  binlogCompatibility = false,
  durability = 'synced',
  tls,
  ...resources
}: SharedSettings): string => `create_admin_listener_thread = ON
pid_file = mysqld.pid
plugin_load_add = semisync_source.so
plugin_load_add = semisync_replica.so
plugin_load_add = mysql_clone.so
rpl_semi_sync_source_wait_for_replica_count = ${acknowledgments(members)}
sync_relay_log = 1
${sizeOptions(resources)}
${DURABLE}${binlogCompatibility ? COMPATIBLE : ''}${durability === 'received' ? RECEIVED : ''}
${REPLICABLE}
${CLOSED}${tls === undefined ? PLAIN : encrypted(tls)}
${SERVICE}
${FIXED_RESOURCES}
${performanceSchemaOptions(performanceSchema)}`;

/** Renders the `[mysqld]` options that all members share, both locally and on Kubernetes. */
export function sharedSettings(settings: SharedSettings): string {
  const { slowLog, config = {} } = settings;
  const options = serverOptions(settings);
  const own = Object.entries(config).toSorted(([a], [b]) => (a < b ? -1 : 1));
  const identity = hash('sha256', JSON.stringify([options, slowLog?.thresholdMs, own]));
  return `${options}
# The operator compares the variables of members that have started with the same configuration.
${CONFIGURATION_VARIABLE} = configuration-${identity.slice(0, 12)}
${slowLog === undefined ? '' : slowLogOptions(slowLog)}`;
}

const DISPOSABLE = `
# A reader has no binary log, so nothing can replicate from it. After a crash, it fetches again
# whatever InnoDB has lost.
gtid_mode = ON
enforce_gtid_consistency = ON
disable_log_bin
# mysql.config may set variables of this plugin.
plugin_load_add = mysql_clone.so
relay_log = relay
relay_log_recovery = ON
replica_preserve_commit_order = ON
innodb_flush_log_at_trx_commit = 2`;

/** Renders the `[mysqld]` options of a reader, without its paths and its address. */
export const readerSettings = ({
  performanceSchema = 'minimal',
  tls,
  ...resources
}: Resources &
  Pick<SharedSettings, 'performanceSchema'> & {
    readonly tls?: PemFiles;
  }): string => `${sizeOptions(resources)}
${DISPOSABLE}
${REPLICABLE}
${CLOSED}${tls === undefined ? PLAIN : served(tls)}
${SERVICE}
${FIXED_RESOURCES}
${performanceSchemaOptions(performanceSchema)}
`;

/**
 * Renders the my.cnf of a local member.
 * @param uid the user that starts mysqld; root (0) requires the option `user = root`
 */
export function renderSettings(settings: MemberSettings, uid: number | undefined): string {
  const { port, adminPort, serverId, host, restoredOptions = '' } = settings;
  return `# Overwritten at each start. Set options with mysql.config in holdfast.yaml.
[mysqld]
bind_address = 127.0.0.1
port = ${port}
admin_address = 127.0.0.1
admin_port = ${adminPort}
socket = ../mysqld.sock
init_file = ../accounts.sql
${uid === 0 ? 'user = root\n' : ''}server_id = ${serverId}
report_host = ${host}
report_port = ${port}
${sharedSettings(settings)}${restoredOptions}${renderOptions(settings.config ?? {})}`;
}
