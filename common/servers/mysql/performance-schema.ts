/**
 * The Performance Schema sizing options that are set to 0, because holdfast does not use their
 * data. This reduces the Performance Schema's memory from 177 MB to 35 MB (SHOW ENGINE
 * PERFORMANCE_SCHEMA STATUS, MySQL 9.7.4).
 */
const UNUSED = [
  'error_size',
  ...['stages', 'statements', 'transactions', 'waits'].flatMap((kind) => [
    `events_${kind}_history_size`,
    `events_${kind}_history_long_size`,
  ]),
  ...['cond', 'logger', 'memory', 'meter', 'metric', 'mutex', 'rwlock', 'socket'].map(
    (kind) => `max_${kind}_classes`,
  ),
  ...[
    'table_handles',
    'table_instances',
    'table_lock_stat',
    'index_stat',
    'prepared_statements_instances',
    'program_instances',
  ].map((name) => `max_${name}`),
];

/** Used to distinguish a slow commit from a hung disk: see operator/observe/hung-commits.ts. */
const FILE_INSTRUMENTS = [
  'wait/io/file/%=OFF',
  'wait/io/file/sql/binlog=ON',
  'wait/io/file/innodb/innodb_data_file=ON',
  'wait/io/file/innodb/innodb_log_file=ON',
  'wait/io/file/innodb/innodb_dblwr_file=ON',
  'wait/io/file/sql/binlog_index=ON',
];

const ALWAYS = [
  'performance_schema = ON',
  // For the progress of ALTER TABLE on a replica: see operator/diagnose/take-sample.ts.
  'performance_schema_consumer_events_stages_current = ON',
  // Lets the operator detect file operations that hang: see operator/mysql/status/load.ts.
  'performance_schema_consumer_events_waits_current = ON',
  // holdfast waits with DO, which would otherwise be the costliest statement in the digests.
  "performance_schema_instrument = 'statement/sql/do=OFF'",
];

/** Only the tables that holdfast reads: replication, clone, threads, locks, files and digests. */
const MINIMAL = [
  'loose_performance_schema_max_statement_stack = 1',
  ...['accounts', 'hosts', 'users'].map((what) => `loose_performance_schema_${what}_size = 16`),
  ...FILE_INSTRUMENTS.map((setting) => `performance_schema_instrument = '${setting}'`),
  'performance_schema_digests_size = 2000',
  ...UNUSED.map((name) => `loose_performance_schema_${name} = 0`),
];

/** The options for `mysql.performanceSchema`. */
export const performanceSchemaOptions = (level: 'minimal' | 'full'): string =>
  [...ALWAYS, ...(level === 'full' ? [] : MINIMAL)].join('\n');
