/**
 * The global variables that affect the result of applying a binlog, but that the binlog does not
 * record. They affect expressions in table definitions, FULLTEXT indexes, and DDL.
 */
export const REPLAY_VARIABLES = [
  'automatic_sp_privileges',
  'block_encryption_mode',
  'default_week_format',
  'div_precision_increment',
  'innodb_default_row_format',
  'innodb_ft_enable_stopword',
  'innodb_ft_max_token_size',
  'innodb_ft_min_token_size',
  'innodb_ft_server_stopword_table',
  'innodb_ft_user_stopword_table',
  'lc_time_names',
  'max_allowed_packet',
  'max_points_in_geometry',
  'max_sort_length',
  'ngram_token_size',
  'regexp_stack_limit',
  'regexp_time_limit',
  'thread_stack',
] as const;
