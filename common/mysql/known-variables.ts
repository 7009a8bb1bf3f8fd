/*
 * What is known about global variables. If one is in none of these lists, a migration reports a
 * difference in it as incompatible, and never proposes it for holdfast.yaml.
 */

export const words = (list: string): readonly string[] => list.trim().split(/\s+/);

/** Matches any name of a list, in which `*` is a wildcard. */
export const anyOf = (list: string): RegExp =>
  new RegExp(`^(?:${words(list).join('|').replaceAll('*', '.*')})$`, 'i');

const IDENTITY = `admin_* bind_address build_id create_admin_listener_thread have_* hostname license
  innodb_version large_* lower_case_file_system mysqlx* named_pipe* port report_* server_id*
  server_uuid shared_memory* skip_networking socket version version_com* version_suffix
  version_with_update *dir *_dirs *_directory *_directories *_file *_path persist*`;
const LOGS_AND_REPLICATION = `*binlog* *gtid_consistency gtid_* *master* *relay_log* *replica*
  *slave* clone_* expire_logs_days general_log log_* long_query_time min_examined_row_limit
  rbr_exec_mode rpl_* slow_* source_verify_checksum sql_log_off sync_* terminology_use_previous
  transaction_write_set_extraction performance_schema* max_digest_length optimizer_trace*
  end_markers_in_json profiling* innodb_monitor_* innodb_print_* innodb_status_* telemetry.*`;
/** `sort_buffer_size` is a limit: sorting a larger row fails with error 1038. */
const RESOURCES = `(?!sort_)*_buffer_size *_block_size *_prealloc_size *_cache *_cache_size *_threads
  *_memory_status_limit *_memory_tracking *_memory_chunk_size back_log big_tables container_aware
  flush* histogram_* internal_tmp_* locked_in_memory max_heap_table_size max_length_for_sort_data
  net_buffer_length net_retry_count open_files_limit select_into_* server_memory sql_buffer_result
  table_open_cache_* temptable_* thread_handling thread_pool_* tmp_table_size`;
const STORAGE = words(`adaptive_* api_* autoextend_* buffer_pool_* change_buffer* checksum_* cmp_*
  *concurrency* compression_* dedicated_server doublewrite* extend_* fast_shutdown file_per_table
  fill_factor flush* force_* fsync_* ft_aux_table ft_enable_diag_print ft_num_* ft_sort_* idle_* io_*
  log_* lru_* max_* numa_* old_blocks_* open_files page_* purge_* *read_ahead* redo_* segment_*
  rollback_segments spin_* stats_* sync_* thread_* undo_* use_* validate_*`).map(
  (name) => `innodb_${name}`,
);
const OTHER_ENGINES = `*delay*_insert_* concurrent_insert delay_key_write delayed_* ft_* key_cache_*
  keep_files_on_create low_priority_updates max_write_lock_count myisam_* ndb* skip_external_locking`;
/** Applications log in to the gateway, and the check of the accounts covers the rest. */
const LOGIN = `*_password_* *proxy_users activate_*roles* authentication_policy auto_generate_certs
  connect_timeout default_authentication_plugin keyring_* mandatory_roles max_connect_errors
  partial_revokes protocol_compression_algorithms skip_name_resolve ssl_* tls_*`;
/** Each client's handshake or default database overrides these. */
const PER_CONNECTION = `character_set_client character_set_connection character_set_database
  character_set_results character_set_system collation_connection collation_database`;
const CHECKED_ELSEWHERE = `disabled_storage_engines event_scheduler innodb_ft_*_stopword_table
  innodb_native_foreign_keys offline_mode read_only secure_file_priv sql_big_selects super_read_only
  system_time_zone time_zone`;

/** Variables that applications do not notice, or that another check covers. */
export const IRRELEVANT = anyOf(
  [
    IDENTITY,
    LOGS_AND_REPLICATION,
    RESOURCES,
    ...STORAGE,
    OTHER_ENGINES,
    LOGIN,
    PER_CONNECTION,
    CHECKED_ELSEWHERE,
  ].join(' '),
);

/** Rules that no statement needs, and that could lock holdfast's own accounts out. */
export const POLICIES = anyOf(`connection_control* default_password_lifetime password_*
  disconnect_on_expired_password require_secure_transport skip_show_database sql_safe_updates
  table_encryption_privilege_check validate_password*`);

/** Options that change results, and that are safe in `mysql.config`. */
export const BEHAVIOR =
  words(`auto_increment_increment auto_increment_offset automatic_sp_privileges
  block_encryption_mode character_set_server collation_server default_week_format
  div_precision_increment explicit_defaults_for_timestamp init_connect innodb_autoinc_lock_mode
  innodb_rollback_on_timeout innodb_strict_mode lc_time_names local_infile lower_case_table_names
  max_sort_length sql_generate_invisible_primary_key sql_mode transaction_isolation
  updatable_views_with_limit windowing_use_high_precision`);

/** Options that are safe too, but affect only plans, waits, diagnostics or future DDL. */
export const MINOR = words(`eq_range_index_dive_limit explain_format explain_json_format_version
  information_schema_stats_expiry innodb_deadlock_detect innodb_default_row_format
  innodb_ft_enable_stopword innodb_ft_max_token_size innodb_ft_min_token_size
  innodb_lock_wait_timeout max_seeks_for_key ngram_token_size old_alter_table
  optimizer_max_subgraph_pairs optimizer_prune_level optimizer_search_depth optimizer_switch
  range_optimizer_max_mem_size restrict_fk_on_non_standard_key sql_require_primary_key`);

/** Limits that holdfast derives from a member's memory. */
export const CAPACITIES = words('max_connections max_prepared_stmt_count');
export const ZERO_IS_UNLIMITED = words('max_execution_time max_user_connections regexp_time_limit');

/** Limits are raised, but never lowered, because they apply to holdfast's own sessions too. */
export const LIMITS = [
  ...CAPACITIES,
  ...ZERO_IS_UNLIMITED,
  ...words(`connection_memory_limit cte_max_recursion_depth global_connection_memory_limit
    group_concat_max_len innodb_ft_result_cache_limit innodb_online_alter_log_max_size
    interactive_timeout lock_wait_timeout max_allowed_packet max_error_count max_join_size
    max_points_in_geometry max_sp_recursion_depth net_read_timeout net_write_timeout
    parser_max_mem_size regexp_stack_limit sort_buffer_size thread_stack wait_timeout`),
];

/** How MySQL behaved before it had these variables. */
export const IMPLIED = {
  explain_format: 'TRADITIONAL',
  explain_json_format_version: '1',
  restrict_fk_on_non_standard_key: 'OFF',
  sql_generate_invisible_primary_key: 'OFF',
};
