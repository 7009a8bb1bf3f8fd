import { mebibytes } from './quantity.ts';

/** Memory of mysqld in addition to its buffer pool, MiB: 293 when idle, plus 300 connections. */
export const MYSQLD_MIB = 450;

/** What `mysql.performanceSchema: full` adds to that, MiB. */
export const INSTRUMENTATION_MIB = 300;

/** The default of `mysql.burstMemoryMiB`. */
export const BURST_MIB = 3328;

/** InnoDB allocates the buffer pool in chunks of this size. */
export const CHUNK_MIB = 128;

/** The default of `mysql.bufferPoolMiB`: half of a pod's memory, as far as mysqld leaves room. */
export function bufferPoolFor(memory: string): number {
  const total = mebibytes(memory);
  const room = Math.min(total / 2, total - MYSQLD_MIB - INSTRUMENTATION_MIB);
  return CHUNK_MIB * Math.max(1, Math.floor(room / CHUNK_MIB));
}
