import { BURST_MIB, CHUNK_MIB, MYSQLD_MIB } from '../../config/memory.ts';

/** The resources available to a member, from which its MySQL options are sized. */
export interface Resources {
  /** Default: 96. */
  readonly bufferPoolMiB?: number;
  /** Default: twice the buffer pool. */
  readonly memoryMiB?: number;
  /** The memory allowed beyond `memoryMiB`. Local members have no limit and use the default. */
  readonly burstMemoryMiB?: number;
  /** The configured number of Koa processes. Default: 2. */
  readonly webProcesses?: number;
  /** Default: unlimited. */
  readonly volumeMiB?: number;
}

/** Rounds down to a power of two, within a range. */
const step = (value: number, least: number, most: number): number =>
  value <= least ? least : Math.min(most, Math.max(least, 2 ** Math.floor(Math.log2(value))));

/**
 * Chooses `innodb_buffer_pool_instances` independently of the CPU count. InnoDB rounds the pool
 * size up so that all instances are equally large. With the chosen number of instances, rounding
 * adds at most 2%.
 */
function instancesFor(bufferPoolMiB: number): number {
  const chunks = Math.ceil(bufferPoolMiB / CHUNK_MIB);
  let instances = step(bufferPoolMiB / 1024, 1, 16);
  while (Math.ceil(chunks / instances) * instances > 1.02 * chunks) instances -= 1;
  return instances;
}

/**
 * The budget of memory and prepared statements per session. On MySQL 9.7.4, a session through the
 * gateway takes 1 MiB, mostly for its copies of the gateway's stored routines, plus 25 KiB per
 * small prepared statement.
 */
const SESSION = { mebibytes: 1.5, statements: 20 };
/**
 * The range of `max_connections`. The base memory estimate (`MYSQLD_MIB`) covers the minimum number
 * of connections. Each connection needs a thread, so applications that need more than the maximum
 * should use a connection pool.
 */
const CONNECTIONS = { least: 300, most: 10_000 };
const STOCK_PREPARED_STATEMENTS = 16_382;
const STOCK_TEMPTABLE_MIB = 1024;

/**
 * Sizes the connection limits so that sessions use half of the available memory, leaving the rest
 * for statements, caches and transactions.
 */
function connectionOptions(availableMiB: number, webProcesses: number): string {
  const further = 100 * Math.floor(availableMiB / 2 / SESSION.mebibytes / 100);
  // The limit rises only once per 40 Koa processes, because changing it restarts the members.
  const forKoa = CONNECTIONS.least * Math.ceil(webProcesses / 40);
  const connections = Math.max(forKoa, Math.min(CONNECTIONS.most, CONNECTIONS.least + further));
  // A session keeps 1 MiB of TempTable's memory once it has used an internal temporary table. When
  // none is left, MySQL fails each materialized CTE with error 1146. Mapped files take the overflow,
  // because the kernel can reclaim their pages. Only MySQL 8.4 has temptable_use_mmap.
  return `max_connections = ${connections}
max_prepared_stmt_count = ${Math.max(STOCK_PREPARED_STATEMENTS, SESSION.statements * connections)}
temptable_max_mmap = ${STOCK_TEMPTABLE_MIB + connections}M
loose_temptable_use_mmap = ON`;
}

/**
 * Chooses `replica_parallel_workers`. A replica commits at most one transaction per worker with
 * each sync, so the workers limit its throughput on a slow disk. Each takes 8.4 MiB on MySQL 9.7.4,
 * and they get about a quarter of the spare memory. Fewer than 16 waste CPU, because the
 * coordinator spins while no worker is free.
 */
const applierWorkers = (spareMiB: number): number => step(spareMiB / 32, 16, 64);

/** The options that grow with a member's memory. `mysql.config` overrides them. */
export function sizeOptions({
  bufferPoolMiB = 96,
  memoryMiB = 2 * bufferPoolMiB,
  burstMemoryMiB = BURST_MIB,
  webProcesses = 2,
  volumeMiB = Infinity,
}: Resources): string {
  const spareMiB = memoryMiB - bufferPoolMiB - MYSQLD_MIB;
  const tables = step(2 * spareMiB, 400, 16_384);
  const threads = (least: number, most: number): number => step(memoryMiB / 1024, least, most);
  // Cap the redo log, because it always takes its full capacity on disk, and a larger one slows
  // crash recovery.
  const redoMiB = step(Math.min(memoryMiB / 8, volumeMiB / 20), 64, 4096);
  // Only a closed file can be purged, and a replica also has up to two relay logs of this size.
  const binlogMiB = step(volumeMiB / 64, 4, 128);
  // Scale the number of rollback segments with the buffer pool. Transactions use the segments
  // round-robin. With the default of 128, much of a small pool stays dirty, and InnoDB repeatedly
  // flushes the same undo pages.
  const rollbackSegments = step(bufferPoolMiB / 8, 8, 128);
  // Disable InnoDB's log writer threads except on large machines. They only add latency, because
  // with group commit one thread syncs the redo log anyway. MySQL 9.7 disables them by default
  // below 32 CPUs, but 8.4 does not.
  const logWriters = memoryMiB < 65_536 ? '\ninnodb_log_writer_threads = OFF' : '';
  return `innodb_buffer_pool_size = ${bufferPoolMiB}M
innodb_buffer_pool_instances = ${instancesFor(bufferPoolMiB)}
innodb_redo_log_capacity = ${redoMiB}M${logWriters}
max_binlog_size = ${binlogMiB}M
innodb_rollback_segments = ${rollbackSegments}
innodb_log_buffer_size = ${step(spareMiB / 32, 8, 64)}M
temptable_max_ram = ${step(spareMiB / 8, 16, 1024)}M
${connectionOptions(Math.max(0, spareMiB) + burstMemoryMiB, webProcesses)}
thread_cache_size = ${step(spareMiB / 32, 32, 128)}
replica_parallel_workers = ${applierWorkers(spareMiB)}
table_open_cache = ${tables}
table_open_cache_instances = ${step(tables / 256, 4, 16)}
table_definition_cache = ${tables}
innodb_read_io_threads = ${threads(2, 32)}
innodb_write_io_threads = ${threads(2, 16)}
innodb_page_cleaners = ${threads(1, 8)}
innodb_purge_threads = ${threads(1, 4)}`;
}
