import { isNamedZone, whyUnknownZone } from './time-zones.ts';

/** A group of MySQL options that `mysql.config` rejects. `*` in a name is a wildcard. */
export interface ProtectedOptions {
  /** Completes the error message "this option is protected because …". */
  readonly reason: string;
  readonly names: readonly string[];
}

const group = (reason: string, names: string): ProtectedOptions => ({
  reason,
  names: names.trim().split(/\s+/),
});

export const PROTECTED_OPTIONS: readonly ProtectedOptions[] = [
  group(
    'the durability of acknowledged writes depends on it',
    `
    autocommit binlog_error_action binlog_order_commits completion_type innodb_doublewrite
    innodb_flush_log_at_trx_commit innodb_force_recovery relay_log* rpl_semi_sync_* sync_binlog`,
  ),
  group('it follows `mysql.durability`, which you can set instead', 'sync_relay_log'),
  group(
    'it would lock out every client without TLS at once: set `requireTls: true` on entries of `databases` and `accounts` instead',
    'require_secure_transport',
  ),
  group(
    'it could make the members diverge, or stop replication',
    `
    binlog_checksum binlog_do_db binlog_format binlog_ignore_db binlog_row_image default_storage_engine
    disabled_storage_engines enforce_gtid_consistency group_replication* gtid_mode gtid_purged init_replica
    innodb_native_foreign_keys log_bin log_bin_index log_replica_updates replica_exec_mode replica_preserve_commit_order
    replica_skip_errors replica_transaction_retries replica_type_conversions replicate_* sql_log_bin sql_replica_skip_counter`,
  ),
  group(
    'failover and fencing depend on it',
    `
    activate_all_roles_on_login event_scheduler grant_tables host_cache* innodb_read_only mandatory_roles
    max_connect_errors offline_mode partial_revokes performance_schema performance_schema_instrument read_only
    replica_net_timeout replica_start super_read_only transaction_read_only`,
  ),
  group(
    'it cannot change after the data directory is initialized',
    'innodb_data_file_path innodb_page_size',
  ),
  group(
    'holdfast sizes it from `mysql.bufferPoolMiB` or `mysql.burstMemoryMiB`, which you can set instead',
    'innodb_buffer_pool_size innodb_dedicated_server max_binlog_cache_size',
  ),
  group(
    'holdfast manages the files, addresses, certificates and startup of a member',
    `
    admin_* basedir bind_address chroot clone clone_ssl_* create_admin_listener_thread daemonize datadir defaults_* help
    init_file initialize* innodb innodb_*_dir innodb_*directory innodb_directories log_error name_resolve networking
    no_defaults pid_file plugin_dir plugin_load port print_defaults report_* server_id socket ssl_ca ssl_cert ssl_key
    tmpdir upgrade user validate_config version`,
  ),
];

/** Normalizes a MySQL option name, since mysqld treats dashes and underscores alike. */
export const canonicalOption = (name: string): string =>
  name.trim().toLowerCase().replaceAll('-', '_');

/** Option modifiers: with any of these prefixes, mysqld still sets the same option. */
const MODIFIERS = /^(?:(?:loose|skip|disable|enable|maximum)_)+/;

/**
 * The MySQL options that can make the binlog unreadable for change data capture clients, with their
 * compatible values.
 */
const READABLE_BINLOG: ReadonlyMap<string, RegExp> = new Map([
  ['binlog_transaction_compression', /^(?:off|false|0)$/i],
  ['binlog_row_metadata', /^full$/i],
  ['binlog_row_value_options', /^$/],
]);

/**
 * Whether a MySQL option conflicts with `mysql.binlogCompatibility`, which keeps the binlog
 * readable for change data capture clients.
 */
export const undoesBinlogCompatibility = (option: string, value: unknown): boolean =>
  READABLE_BINLOG.has(option.replace(MODIFIERS, '')) &&
  READABLE_BINLOG.get(option)?.test(String(value)) !== true;

export const GENERATED_PASSWORD_LENGTH = 32;

/**
 * Whether the `validate_password` plugin would require character classes or a length that a
 * generated password can lack. A member's `init_file` would then stop at that account.
 */
export function rejectsGeneratedPasswords(
  options: Readonly<Record<string, string | number | boolean>>,
): boolean {
  const valueOf = (name: string): string => String(options[name] ?? options[`loose_${name}`]);
  return (
    valueOf('plugin_load_add').includes('validate_password') &&
    (!/^(?:low|0)$/i.test(valueOf('validate_password_policy')) ||
      Number(valueOf('validate_password_length')) > GENERATED_PASSWORD_LENGTH)
  );
}

/** Why an option cannot be set; undefined when it can. */
export function whyRefused(option: string, value: unknown): string | undefined {
  if (!/^[a-z][a-z\d_.]*$/.test(option)) return 'this is not the name of a MySQL option';
  // Allow existing configurations that set this protected option to the value holdfast uses.
  if (
    /^(?:loose_)?innodb_native_foreign_keys=(?:on|true|yes|1)$/i.test(`${option}=${String(value)}`)
  )
    return undefined;
  const name = option
    .replace(MODIFIERS, '')
    .replace('slave', 'replica')
    .replace('master', 'source');
  const matches = (pattern: string): boolean =>
    new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(name);
  const reason = PROTECTED_OPTIONS.find(({ names }) => names.some(matches))?.reason;
  if (reason !== undefined) return `this option is protected because ${reason}`;
  if (name === 'lower_case_table_names' && (option !== name || !/^[01]$/.test(String(value))))
    return 'set lower_case_table_names, without a prefix, to 0 or 1';
  if (name === 'innodb_flush_method' && !/^(?:fsync|o_direct|o_dsync)$/i.test(String(value)))
    return 'only fsync, O_DIRECT and O_DSYNC keep acknowledged writes in a power failure';
  if (name === 'default_time_zone' && isNamedZone(String(value)))
    return option === name
      ? whyUnknownZone(String(value))
      : 'set default_time_zone without a prefix';
  if (name === 'sql_mode' && /NO_BACKSLASH_ESCAPES|^\d*[1-9]\d*$/i.test(String(value)))
    return "list the modes by name, without NO_BACKSLASH_ESCAPES: holdfast's scripts use backslash escapes";
  return undefined;
}

/** Converts a value to its `my.cnf` form. mysqld would interpret a literal `yes` as OFF. */
export function normalizeMysqlOption(value: unknown): unknown {
  if (typeof value !== 'string' && typeof value !== 'number' && typeof value !== 'boolean')
    return value;
  if (Number.isInteger(value) && !Number.isSafeInteger(value))
    throw new Error('an integer this large is rounded unless it is a string; put it in quotes');
  const text = String(value);
  if (/\p{Cc}/u.test(text)) throw new Error('expected one line without control characters');
  if (/^(?:true|yes)$/i.test(text)) return 'ON';
  return /^(?:false|no)$/i.test(text) ? 'OFF' : text;
}
